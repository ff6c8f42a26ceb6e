# SPDX-License-Identifier: MPL-2.0
"""The scripts that no suite runs, such as benchmarks and soak tests, can still be parsed and find their imports."""

import ast
import importlib.util
import subprocess
import unittest

from harness.cluster import ROOT

SYSTEM = ROOT / "tests/system"


def scripts(*patterns):
    found = [path for pattern in patterns for path in ROOT.glob(pattern)]
    assert found, patterns
    return found


def names_defined_in(path):
    """Reads the module's top level without running it, because it may need packages that are not installed."""
    names = set()
    for statement in ast.parse(path.read_text()).body:
        if isinstance(statement, (ast.FunctionDef, ast.ClassDef)):
            names.add(statement.name)
        elif isinstance(statement, (ast.Import, ast.ImportFrom)):
            names.update(alias.asname or alias.name for alias in statement.names)
        else:
            names.update(node.id for node in ast.walk(statement)
                         if isinstance(node, ast.Name) and isinstance(node.ctx, ast.Store))
    return names


def missing_imports(script):
    """Yields each name that the script imports from the system tests, but that they do not define."""
    for statement in ast.walk(ast.parse(script.read_text(), script)):
        if not isinstance(statement, ast.ImportFrom):
            continue
        folder, _, name = statement.module.partition(".")
        if (SYSTEM / folder).is_dir():
            path = SYSTEM / folder / f"{name}.py"
            defined = (names_defined_in(path) if path.exists() else
                       set() if name else {module.stem for module in (SYSTEM / folder).glob("*.py")})
            yield from (f"{statement.module}.{alias.name}" for alias in statement.names if alias.name not in defined)
        elif any(SYSTEM.glob(f"*/{folder}.py")) and not importlib.util.find_spec(folder):
            yield f"{folder} without its folder"


class Scripts(unittest.TestCase):
    def test_python_scripts_import_only_names_that_exist(self):
        for script in scripts("bench/**/*.py", "tests/**/*.py", "launch/*.py", "cmake/*.py"):
            self.assertEqual(list(missing_imports(script)), [], script)

    def test_shell_scripts_can_be_parsed(self):
        for script in scripts("bench/**/*.sh", "tests/**/*.sh", "launch/*.sh"):
            done = subprocess.run(["bash", "-O", "extglob", "-n", script], capture_output=True, text=True, check=False)
            self.assertEqual((done.returncode, done.stderr), (0, ""))
