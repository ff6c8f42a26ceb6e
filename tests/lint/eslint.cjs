// SPDX-License-Identifier: MPL-2.0
// Runs ESLint on the files in the arguments, and exits with 1 if it reports anything.
//
// Debian has no TypeScript parser for ESLint. This script therefore lints a TypeScript file with
// its types removed, and maps each report back to the original line.
"use strict";

const { readFileSync } = require("node:fs");
const { SourceMap } = require("node:module");
const { Linter } = require("eslint");
const ts = require("typescript");

const linter = new Linter();
const recommended = [...linter.getRules()].filter(([, rule]) => rule.meta.docs.recommended);
const RULES = {
  ...Object.fromEntries(recommended.map(([name]) => [name, "error"])),
  "eqeqeq": ["error", "always", { null: "ignore" }],
  "no-throw-literal": "error",
  "no-unused-vars": ["error", { argsIgnorePattern: "^_", ignoreRestSiblings: true }],
  "no-var": "error",
  "prefer-const": ["error", { destructuring: "all" }],
  "no-constant-condition": ["error", { checkLoops: false }],
  // This version of the rule reports most assignments that follow an `await`.
  "require-atomic-updates": "off",
  // This version of the rule takes all private methods of a class for duplicates.
  "no-dupe-class-members": "off",
};

/** Returns the ESLint configuration for a file. */
function configuration(file) {
  // The web UI's scripts share one scope, so other files may use their top-level names.
  const web = file.startsWith("observe/page/web/");
  const typeChecked = web || file.endsWith(".ts");
  const rules = { ...RULES };
  if (web) rules["no-unused-vars"] = ["error", { ...RULES["no-unused-vars"][1], vars: "local" }];
  if (typeChecked) rules["no-undef"] = "off"; // tsc reports undefined names.
  return {
    parserOptions: { ecmaVersion: 2022, sourceType: web || file.endsWith(".cjs") ? "script" : "module" },
    env: { es6: true, node: !web },
    // Debian's ESLint predates globals such as AbortController, so take them from this process.
    globals: web ? {} : Object.fromEntries(Object.getOwnPropertyNames(globalThis).map((name) => [name, false])),
    rules,
  };
}

/** Returns the file's JavaScript, and a function that finds a report's line in the file. */
function load(file) {
  const text = readFileSync(file, "utf8");
  if (!file.endsWith(".ts")) return { code: text, lineOf: (report) => report.line };
  const { outputText, sourceMapText } = ts.transpileModule(text, {
    compilerOptions: { target: "es2022", module: "es2022", sourceMap: true },
  });
  const map = new SourceMap(JSON.parse(sourceMapText));
  return {
    code: outputText,
    lineOf: (report) => (map.findEntry(report.line - 1, report.column - 1).originalLine ?? 0) + 1,
  };
}

// A declaration file has only types, so nothing of it would remain.
for (const file of process.argv.slice(2).filter((name) => !name.endsWith(".d.ts"))) {
  const { code, lineOf } = load(file);
  for (const report of linter.verify(code, configuration(file), file)) {
    console.log(`${file}:${lineOf(report)}: ${report.message} (${report.ruleId ?? "syntax"})`);
    process.exitCode = 1;
  }
}
