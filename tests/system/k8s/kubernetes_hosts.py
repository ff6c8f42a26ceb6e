# SPDX-License-Identifier: MPL-2.0
"""A Kubernetes cluster in network namespaces: a real control plane, and a stand-in for the hosts.

The API server, the scheduler and the controllers are real. `Hosts` does the work of the kubelets, the network
plugin and CoreDNS, and reads only API objects to do so. Every image is this machine's /usr, plus the program
and its libraries. A Service's name resolves to its ready pods, because there is no kube-proxy. All namespaces are
anonymous, so they end with their processes. Needs root.

Owns: what a pod's specification means, as far as the chart uses it. Must not know: the chart.
"""

import base64
import contextlib
import ctypes
import http.client
import itertools
import json
import os
import re
import secrets
import select
import shlex
import shutil
import signal
import socket
import socketserver
import subprocess
import threading
import time
import traceback

from k8s.api_server import UNVERIFIED_TLS, fetch, running
from harness.cluster import PROGRAM, eventually
from etcd_api.etcd_port import EtcdCluster

NETWORK = "192.0.2"
NAME_SERVERS = f"{NETWORK}.1", f"{NETWORK}.2"  # These are also the addresses of the bridge.
HOSTS = 6
VOLUMES = 20
API_PORT = 6443
POLL_SECONDS = 0.5
PODS = "/api/v1/namespaces/default/pods"
CONTROLLERS = ["statefulset", "endpointslice", "disruption", "serviceaccount", "persistentvolume-binder",
               "pvc-protection"]
CLONE_NEWNET = 0x40000000
# The runtime of GCC 16 can be installed outside /usr.
LIBRARIES = re.findall(r"=> (/(?!usr/|lib/)\S+)", subprocess.check_output(["ldd", PROGRAM], text=True))


def ip(*commands, prefix=()):
    subprocess.run([*prefix, "ip", "-batch", "-"], input="\n".join(commands), text=True, check=True)


@contextlib.contextmanager
def private_network():
    """Moves this thread, and the threads and processes that it starts, into a network without a way out."""
    libc = ctypes.CDLL(None, use_errno=True)
    with open("/proc/thread-self/ns/net", "rb") as original:
        assert libc.unshare(CLONE_NEWNET) == 0, f"cannot create a namespace: {os.strerror(ctypes.get_errno())}"
        try:
            ip("link set lo up", "link add pods address 02:00:00:00:00:01 type bridge",
               *(f"address add {address}/24 dev pods" for address in NAME_SERVERS), "link set pods up")
            yield
        finally:
            libc.setns(original.fileno(), CLONE_NEWNET)


class ControlPlane(contextlib.ExitStack):
    """Stores its objects in a raftbus node."""

    def __init__(self, folder):
        super().__init__()
        self.folder, self.token, self.config = folder, secrets.token_hex(), folder / "kubeconfig"

    def start(self):
        store, key = self.enter_context(EtcdCluster(size=1)), self.folder / "accounts.key"
        subprocess.run(["openssl", "genrsa", "-out", key], check=True, capture_output=True)
        (self.folder / "tokens").write_text(f"{self.token},tester,1,system:masters\n")
        self.config.touch(0o600)
        self.config.write_text(json.dumps({
            "apiVersion": "v1", "kind": "Config", "current-context": "test",
            "clusters": [{"name": "test", "cluster": {"server": f"https://127.0.0.1:{API_PORT}",
                                                      "insecure-skip-tls-verify": True}}],
            "users": [{"name": "test", "user": {"token": self.token}}],
            "contexts": [{"name": "test", "context": {"cluster": "test", "user": "test"}}]}))
        self.run("kube-apiserver", f"--etcd-servers=http://{store.etcd_endpoints()}", "--bind-address=127.0.0.1",
                 f"--secure-port={API_PORT}", f"--advertise-address={NETWORK}.1", "--endpoint-reconciler-type=none",
                 f"--cert-dir={self.folder}/certificates", f"--token-auth-file={self.folder}/tokens",
                 "--service-cluster-ip-range=198.51.100.0/24", "--disable-admission-plugins=TaintNodesByCondition",
                 "--service-account-issuer=https://127.0.0.1", f"--service-account-key-file={key}",
                 f"--service-account-signing-key-file={key}")
        eventually(lambda: time.sleep(POLL_SECONDS) or self.get("/api/v1/namespaces/default"),
                   "kube-apiserver is ready", 300)
        options = f"--kubeconfig={self.config}", "--leader-elect=false", "--secure-port=0"
        self.run("kube-controller-manager", *options, f"--controllers={','.join(CONTROLLERS)}")
        self.run("kube-scheduler", *options)

    def run(self, program, *options):
        self.enter_context(running([program, *options], self.folder / f"{program}.log"))

    def call(self, method, path, body=None):
        """Returns the status and the decoded body. The status is 0 if the server does not answer."""
        kind = "application/merge-patch+json" if method == "PATCH" else "application/json"
        connection = http.client.HTTPSConnection("127.0.0.1", API_PORT, timeout=60, context=UNVERIFIED_TLS)
        status, text = fetch(connection, method, path, body,
                             {"Authorization": f"Bearer {self.token}", "Content-Type": kind})
        return status, json.loads(text) if text.startswith("{") else text

    def get(self, path):
        status, body = self.call("GET", path)
        return body if status == 200 else None

    def create(self, path, body):
        status, answer = self.call("POST", path, body)
        assert status == 201, answer


def project(folder, files, mode, group):
    """Publishes the files as a kubelet does: each name is a link through ..data, which is replaced atomically."""
    current = folder / "..data"
    if current.exists() and files == {file.name: file.read_bytes() for file in current.iterdir()}:
        return
    version = folder / f"..{time.time_ns()}"
    version.mkdir()
    for name, content in files.items():
        (version / name).write_bytes(content)
        (version / name).chmod(mode | 0o440)
        os.chown(version / name, 0, group)
    (folder / "..data_tmp").symlink_to(version.name)
    (folder / "..data_tmp").rename(current)
    for name in files:
        if not (folder / name).is_symlink():
            (folder / name).symlink_to(f"..data/{name}")
    for entry in set(folder.iterdir()) - {current, version, *(folder / name for name in files)}:
        entry.unlink() if entry.is_symlink() else shutil.rmtree(entry)


def expand(text, variables):
    """Replaces $(NAME) and $$ as Kubernetes does. A reference to an unknown name stays as it is."""
    return re.sub(r"\$\$|\$\(([^)]*)\)", lambda found: "$" if found[0] == "$$" else variables.get(found[1], found[0]),
                  text)


class Pod(threading.Thread):
    """Runs one pod with one main container, from its first mount to its deletion."""

    def __init__(self, hosts, pod, number):
        super().__init__()
        self.hosts, self.api, self.number = hosts, hosts.api, number
        self.name, self.uid, self.spec = pod["metadata"]["name"], pod["metadata"]["uid"], pod["spec"]
        self.address = f"{NETWORK}.{number}"
        self.folder = hosts.folder / "pods" / f"{self.name}.{number}"
        self.log = self.folder / "log"
        self.deleted = threading.Event()
        self.ready = False
        self.exits = []  # (container, exit code) for each container that has ended
        self.volumes = {}  # the directory of each volume
        self.enter_network = []  # the prefix that runs a command in the pod's network
        self.folder.mkdir(parents=True)
        self.log.touch()

    def run(self):
        with self.hosts.recording_failures(), self.network():
            self.report(False)
            while not self.mount_volumes():
                if self.deleted.wait(POLL_SECONDS):
                    break
            for container in self.spec.get("initContainers", []):
                while not self.deleted.is_set() and self.run_container(container) != 0:
                    self.deleted.wait(2)
            [container] = self.spec["containers"]
            script = self.hosts.folder / f"exec-{self.name}"  # The workstation's `kubectl exec` runs this file.
            while not self.deleted.is_set():
                script.write_text(f'exec {shlex.join(self.sandbox(container))} "$@"\n')
                self.run_container(container)
                script.unlink()
                self.deleted.wait(2)
        self.api.call("DELETE", f"{PODS}/{self.name}", {"gracePeriodSeconds": 0, "preconditions": {"uid": self.uid}})

    @contextlib.contextmanager
    def network(self):
        with subprocess.Popen(["unshare", "--net", "sh", "-c", "echo; exec cat"],
                              stdin=subprocess.PIPE, stdout=subprocess.PIPE) as holder:
            holder.stdout.readline()
            self.enter_network = ["nsenter", f"--net=/proc/{holder.pid}/ns/net"]
            ip(f"link add pod{self.number} type veth peer name eth0 netns {holder.pid}",
               f"link set pod{self.number} master pods up")
            ip("link set lo up", f"address add {self.address}/24 dev eth0", "link set eth0 up",
               prefix=self.enter_network)
            (self.folder / "hosts").write_text(
                f"127.0.0.1 localhost\n{self.address} {self.spec['hostname']}.{self.spec['subdomain']}"
                f".default.svc.cluster.local {self.spec['hostname']}\n")
            (self.folder / "resolv.conf").write_text(
                "search default.svc.cluster.local svc.cluster.local cluster.local\n"
                "options ndots:5\n" + "".join(f"nameserver {address}\n" for address in NAME_SERVERS))
            yield

    def mount_volumes(self):
        """Creates or updates the volumes. Returns False if a Secret or a ConfigMap is missing."""
        group, objects = self.spec["securityContext"].get("fsGroup", 0), "/api/v1/namespaces/default"
        for volume in self.spec["volumes"]:
            if volume["name"] not in self.volumes:
                folder = self.folder / "volumes" / volume["name"]
                if claim := volume.get("persistentVolumeClaim"):
                    bound = self.api.get(f"{objects}/persistentvolumeclaims/{claim['claimName']}")
                    folder = self.hosts.folder / bound["spec"]["volumeName"]
                    (folder / "lost+found").mkdir(0o700, parents=True, exist_ok=True)
                folder.mkdir(parents=True, exist_ok=True)
                os.chown(folder, 0, group)
                folder.chmod(0o2775)
                self.volumes[volume["name"]] = folder
            if source := volume.get("secret"):
                found, decode = self.api.get(f"{objects}/secrets/{source['secretName']}"), base64.b64decode
            elif source := volume.get("configMap"):
                found, decode = self.api.get(f"{objects}/configmaps/{source['name']}"), str.encode
            else:
                continue
            if not found:
                return False
            project(self.volumes[volume["name"]], {name: decode(text) for name, text in found["data"].items()},
                    source["defaultMode"], group)
        return True

    def variables(self, container):
        variables = {"PATH": "/opt/bin:/usr/bin", "HOME": "/", "HOSTNAME": self.spec["hostname"]}
        for variable in container["env"]:
            if "value" in variable:
                variables[variable["name"]] = expand(variable["value"], variables)
            else:
                assert variable["valueFrom"]["fieldRef"]["fieldPath"] == "metadata.name", variable
                variables[variable["name"]] = self.name
        return variables

    def sandbox(self, container, *options):
        """Returns the prefix that runs a command with the container's mounts, user and environment."""
        security = {**self.spec["securityContext"], **container["securityContext"]}
        words = [*self.enter_network, "bwrap", *options, "--unshare-pid", "--unshare-uts",
                 "--hostname", self.spec["hostname"], "--proc", "/proc", "--dev", "/dev", "--chdir", "/",
                 "--ro-bind", "/usr", "/usr", "--dir", "/etc", "--dir", "/opt/bin"]
        for name in "bin", "lib", "lib64":
            words += ["--symlink", f"usr/{name}", f"/{name}"]
        words += ["--ro-bind", os.path.abspath(PROGRAM), "/opt/bin/raftbus"]
        for path in "/etc/ld.so.cache", *LIBRARIES:
            words += ["--dir", os.path.dirname(path), "--ro-bind", path, path]
        for name in "hosts", "resolv.conf":
            words += ["--ro-bind", self.folder / name, f"/etc/{name}"]
        for mount in container["volumeMounts"]:
            words += ["--dir", mount["mountPath"],
                      "--ro-bind" if mount.get("readOnly") else "--bind", self.volumes[mount["name"]],
                      mount["mountPath"]]
        if security["readOnlyRootFilesystem"]:
            words += ["--remount-ro", "/"]
        words += ["setpriv", f"--reuid={security['runAsUser']}", f"--regid={security['runAsGroup']}",
                  f"--groups={security.get('fsGroup', security['runAsGroup'])}", "--bounding-set=-all",
                  "--no-new-privs", "env", "-i", *map("=".join, self.variables(container).items())]
        return list(map(str, words))

    def run_container(self, container):
        """Runs the container as process 1 until it ends or the pod is deleted, and returns its exit code."""
        command = [expand(word, self.variables(container)) for word in container["command"] + container.get("args", [])]
        reading, writing = os.pipe()
        with self.log.open("ab") as log:
            process = subprocess.Popen([*self.sandbox(container, "--as-pid-1", "--info-fd", str(writing)), *command],
                                       stdin=subprocess.DEVNULL, stdout=log, stderr=log, pass_fds=[writing])
        os.close(writing)
        with open(reading, "rb") as information:
            pid = json.load(information)["child-pid"]
        try:
            self.probe_while_running(container, process)
        finally:
            for number in signal.SIGTERM, signal.SIGKILL:
                with contextlib.suppress(ProcessLookupError, subprocess.TimeoutExpired):
                    if process.poll() is None:
                        os.kill(pid, number)
                    process.wait(self.spec["terminationGracePeriodSeconds"])
        self.exits.append((container["name"], process.returncode))
        self.report(False)
        return process.returncode

    def probe_while_running(self, container, process):
        """Returns when the process ends, the pod is deleted, or the startup or liveness probe gives up."""
        active = ["startupProbe"] if "startupProbe" in container else []
        due, failures = {}, {}
        while process.poll() is None and not self.deleted.wait(POLL_SECONDS):
            for kind in [kind for kind in active if due.get(kind, 0) <= time.monotonic()]:
                self.mount_volumes()
                probe = container[kind]
                due[kind] = time.monotonic() + probe["periodSeconds"]
                failures[kind] = 0 if self.passes(container, probe) else failures.get(kind, 0) + 1
                failed = failures[kind] >= probe["failureThreshold"]
                if kind == "readinessProbe":
                    if (ready := not failures[kind] or (self.ready and not failed)) != self.ready:
                        self.report(ready)
                elif failed:
                    return
                elif kind == "startupProbe" and not failures[kind]:
                    active = ["livenessProbe", "readinessProbe"]

    def passes(self, container, probe):
        request = probe["httpGet"]
        [port] = [port["containerPort"] for port in container["ports"] if port["name"] == request["port"]]
        return 200 <= self.get(request["scheme"], port, request["path"], probe["timeoutSeconds"])[0] < 400

    def get(self, scheme, port, path, timeout=30):
        connection = (http.client.HTTPSConnection(self.address, port, timeout=timeout, context=UNVERIFIED_TLS)
                      if scheme == "HTTPS" else http.client.HTTPConnection(self.address, port, timeout=timeout))
        return fetch(connection, "GET", path)

    def report(self, ready):
        self.ready = ready
        condition = {"type": "Ready", "status": str(ready),
                     "lastTransitionTime": time.strftime("%Y-%m-%dT%H:%M:%SZ", time.gmtime())}
        status, answer = self.api.call("PATCH", f"{PODS}/{self.name}/status", {"status": {
            "phase": "Running", "podIP": self.address, "podIPs": [{"ip": self.address}], "conditions": [condition]}})
        assert status == 200, answer


class Hosts(threading.Thread):
    """Runs the scheduled pods, each at an address that no pod has had before, and serves their DNS records."""

    def __init__(self, api):
        super().__init__()
        self.api, self.folder = api, api.folder
        self.pods = {}  # by UID, including deleted pods, in the order of their creation
        self.failures = []  # tracebacks of the threads
        self.closing = threading.Event()
        self.records = None  # as options of dnsmasq
        self.name_servers = {address: contextlib.ExitStack() for address in NAME_SERVERS}

    def __enter__(self):
        room = {"cpu": "8", "memory": "32Gi", "pods": "100"}
        for name in (f"host{number}" for number in range(HOSTS)):
            self.api.create("/api/v1/nodes", {"metadata": {"name": name, "labels": {"kubernetes.io/hostname": name}},
                                              "status": {"capacity": room, "allocatable": room}})
        for name in (f"volume{number}" for number in range(VOLUMES)):
            self.api.create("/api/v1/persistentvolumes", {"metadata": {"name": name}, "spec": {
                "capacity": {"storage": "100Gi"}, "accessModes": ["ReadWriteOnce"],
                "hostPath": {"path": str(self.folder / name)}}})
        self.start()
        return self

    def __exit__(self, *_):
        self.closing.set()
        self.join()
        for pod in self.pods.values():
            pod.deleted.set()
        for pod in self.pods.values():
            pod.join()
        for server in self.name_servers.values():
            server.close()
        assert not self.failures, "\n".join(self.failures)

    @contextlib.contextmanager
    def recording_failures(self):
        try:
            yield
        except Exception:
            self.failures.append(traceback.format_exc())

    def current(self):
        """Returns the pods that are not deleted, by name."""
        return {pod.name: pod for pod in list(self.pods.values()) if not pod.deleted.is_set()}

    def log_tails(self):
        return "\n".join(self.failures + [f"---- {pod.folder.name} {pod.exits}\n{pod.log.read_text()[-1500:]}"
                                          for pod in self.current().values()])

    def run(self):
        numbers = itertools.count(10)
        with self.recording_failures():
            while not self.closing.wait(POLL_SECONDS):
                for pod in self.api.get(PODS)["items"]:
                    uid = pod["metadata"]["uid"]
                    if uid not in self.pods and "nodeName" in pod["spec"]:
                        self.pods[uid] = Pod(self, pod, next(numbers))
                        self.pods[uid].start()
                    if uid in self.pods and "deletionTimestamp" in pod["metadata"]:
                        self.pods[uid].deleted.set()
                self.serve_names()

    def serve_names(self):
        records = set()
        for part in self.api.get("/apis/discovery.k8s.io/v1/namespaces/default/endpointslices")["items"]:
            service = part["metadata"]["labels"]["kubernetes.io/service-name"] + ".default.svc.cluster.local"
            for endpoint in filter(lambda endpoint: endpoint["conditions"]["ready"], part["endpoints"] or []):
                records.add(f"--host-record={service},{endpoint['addresses'][0]}")
                if "hostname" in endpoint:
                    host = f"{endpoint['hostname']}.{service}"
                    records.add(f"--host-record={host},{endpoint['addresses'][0]}")
                    records.update(f"--srv-host=_{port['name']}._tcp.{service},{host},{port['port']}"
                                   for port in part["ports"])
        if records != self.records:
            self.records = records
            for address in NAME_SERVERS:
                self.restart_name_server(address)

    def restart_name_server(self, address):
        """dnsmasq cannot reload SRV records. The other name server answers during the restart."""
        self.name_servers[address].close()
        log = self.folder / f"dnsmasq-{address}.log"
        log.write_text("")
        self.name_servers[address].enter_context(running(
            ["dnsmasq", "--no-daemon", "--conf-file=/dev/null", "--no-resolv", "--no-hosts", "--local=/#/",
             "--bind-interfaces", f"--listen-address={address}", *sorted(self.records)], log))
        eventually(lambda: "started" in log.read_text(), log.read_text)


@contextlib.contextmanager
def forwarded_port(hosts, port):
    """Replaces a `kubectl port-forward` to a Service that is repeated whenever its pod ends."""
    class Relay(socketserver.BaseRequestHandler):
        def handle(self):
            ready = [pod for _, pod in sorted(hosts.current().items()) if pod.ready]
            with contextlib.suppress(OSError, IndexError), socket.create_connection((ready[0].address, port)) as pod:
                other = {pod: self.request, self.request: pod}
                while data := (source := select.select(list(other), [], [])[0][0]).recv(1 << 16):
                    other[source].sendall(data)

    with socketserver.ThreadingTCPServer(("127.0.0.1", port), Relay) as server:
        server.daemon_threads = True
        threading.Thread(target=server.serve_forever).start()
        try:
            yield
        finally:
            server.shutdown()


class Workstation:
    """One shell with kubectl, helm and raftbus. The shell cannot resolve the names of pods."""

    PREAMBLE = """
        set -eo pipefail
        mount --bind /dev/null /etc/resolv.conf
        kubectl() {
            case $1 in
            exec) sh "$HOME/../exec-$2" "${@:4}" ;;
            port-forward) command kubectl get "$2" ;;
            *) command kubectl "$@" ;;
            esac
        }
    """

    def __init__(self, api, variables):
        self.home = api.folder / "workstation"
        (self.home / "bin").mkdir(parents=True)
        (self.home / "bin/raftbus").symlink_to(os.path.abspath(PROGRAM))
        self.environment = {"PATH": f"{self.home}/bin:{os.environ['PATH']}", "HOME": str(self.home),
                            "KUBECONFIG": str(api.config), **variables}
        (self.home / "state").write_text(self.PREAMBLE)

    def type(self, commands, fails=False):
        """Returns stdout, or stderr if the commands must fail. Functions and exported variables persist."""
        script = f"source state\n{commands}\n{{ declare -f; export -p; }} >> state"
        with subprocess.Popen(["unshare", "--mount", "bash", "-c", script], cwd=self.home, env=self.environment,
                              stdin=subprocess.DEVNULL, stdout=subprocess.PIPE, stderr=subprocess.PIPE, text=True,
                              start_new_session=True) as shell:
            try:
                output, errors = shell.communicate(timeout=300)
            except subprocess.TimeoutExpired:
                os.killpg(shell.pid, signal.SIGKILL)
                raise AssertionError(f"{commands}\ndoes not end: {shell.communicate()}") from None
        assert (shell.returncode != 0) == fails, f"{commands}\nexits with {shell.returncode}: {output}{errors}"
        return errors if fails else output


def start_cluster(stack, folder):
    """Returns the hosts of a new cluster, which ends with `stack`."""
    stack.enter_context(private_network())
    api = stack.enter_context(ControlPlane(folder))
    api.start()
    return stack.enter_context(Hosts(api))
