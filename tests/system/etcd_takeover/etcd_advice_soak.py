# SPDX-License-Identifier: MPL-2.0
"""Repeats etcd_advice_test.py with static flags, with kubeadm's flags, and with --wal-dir.

tests/soak.sh etcd-advice runs this file.
"""

from etcd_takeover import etcd_advice_test as scenes

LAYOUTS = {"StaticFlags": {"KUBEADM": False, "WAL_DIRECTORIES": False},
           "KubeadmFlags": {"KUBEADM": True, "WAL_DIRECTORIES": False},
           "WalDirectories": {"KUBEADM": False, "WAL_DIRECTORIES": True}}

globals().update({f"{scene.__name__}With{name}": type(f"{scene.__name__}With{name}", (scene,), layout)
                  for scene in (scenes.AtTheSwitch, scenes.AfterTheSwitch, scenes.RefusedByPeers)
                  for name, layout in LAYOUTS.items()})
