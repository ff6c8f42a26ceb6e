# SPDX-License-Identifier: MPL-2.0
"""Makes each kind of certificate by its name, with the openssl command.

    identity = Certificates(directory).make("kubernetes-recipe")
    flags_of_member, flags_of_etcdctl = identity.server_flags(), identity.client_flags()

A cluster on 127.0.0.1 can use one kind of ACCEPTED for all members and clients, with etcd and with raftbus. Only etcd
runs with a kind of WEAK. Neither program accepts a kind of REFUSED from a client. The kinds of HOSTS differ only in
their alternative names, none of which needs a name server.
"""

import dataclasses
import glob
import os
import pathlib
import re
import ssl
import subprocess

LEAF = {"basicConstraints": "CA:FALSE", "keyUsage": "digitalSignature,keyEncipherment",
        "extendedKeyUsage": "serverAuth,clientAuth", "subjectAltName": "IP:127.0.0.1"}
AUTHORITY = {"basicConstraints": "critical,CA:TRUE", "keyUsage": "keyCertSign,cRLSign"}


@dataclasses.dataclass(frozen=True)
class Kind:
    extensions: dict = dataclasses.field(default_factory=dict)  # They replace the usual ones. None removes one.
    issuer: str = "ca"  # With the empty string, the certificate signs itself.
    subject: str = ""  # By default, the common name is the name of the kind.
    key: str = "P-256"  # A curve, an argument of -newkey, or the kind whose key is used again.
    options: tuple = ()  # Further options of `openssl x509`.
    trusted: tuple = ()  # The authorities to configure. The default is the root of the chain.
    expired: bool = False
    without_seconds: bool = False  # Its expiry has no seconds. The issuer needs an RSA key of 2,048 bits.


AUTHORITIES = {
    "ca": Kind(issuer=""),
    "twin-ca": Kind(issuer="", subject="/CN=ca"),
    "untrusted-twin-ca": Kind(issuer="", subject="/CN=ca"),
    "expired-copy-of-ca": Kind(issuer="", subject="/CN=ca", key="ca", expired=True),
    "other-ca": Kind(issuer=""),
    "expired-ca": Kind(issuer="", expired=True),
    "rsa-ca": Kind(issuer="", key="rsa:2048"),
    "weak-ca": Kind(issuer="", key="rsa:1024"),
    "unmarked-ca": Kind({"basicConstraints": None}, issuer=""),
    "intermediate-ca": Kind({"basicConstraints": "critical,CA:TRUE,pathlen:0"}),
    "too-deep-ca": Kind(issuer="intermediate-ca"),
    "any-usage-ca": Kind({"extendedKeyUsage": "anyExtendedKeyUsage"}),
    "server-ca": Kind({"extendedKeyUsage": "serverAuth"}),
    "list-signing-ca": Kind({"keyUsage": "cRLSign"}),
    "constrained-ca": Kind({"nameConstraints": "critical,permitted;IP:127.0.0.0/255.255.255.252"}),
    "excluding-ca": Kind({"nameConstraints": "critical,excluded;DNS:db.shop.test"}),
    "policy-ca": Kind({"policyConstraints": "critical,requireExplicitPolicy:0", "certificatePolicies": "1.2.3.5"}),
}
ACCEPTED = {
    "usual": Kind(),
    "kubernetes-recipe": Kind({"keyUsage": "keyEncipherment,dataEncipherment",
                               "authorityKeyIdentifier": "keyid,issuer:always"}, key="rsa:2048"),
    "any-usage": Kind({"extendedKeyUsage": "anyExtendedKeyUsage"}),
    "no-usage": Kind({"extendedKeyUsage": None, "keyUsage": None}),
    "netscape-server": Kind({"nsCertType": "server"}),
    "netscape-client": Kind({"nsCertType": "client"}),
    "second-of-twin-authorities": Kind({"authorityKeyIdentifier": "none"}, "twin-ca", trusted=("ca", "twin-ca")),
    "renewed-authority": Kind({"authorityKeyIdentifier": "keyid,issuer:always"}, "expired-copy-of-ca",
                              trusted=("expired-copy-of-ca", "ca")),
    "named-like-its-authority": Kind({"authorityKeyIdentifier": "none"}, subject="/CN=ca"),
    "intermediate": Kind(issuer="intermediate-ca"),
    "any-usage-authority": Kind(issuer="any-usage-ca"),
    "within-name-constraints": Kind(issuer="constrained-ca"),
    "two-common-names": Kind(subject="/CN=first/CN=usual"),
    "self-signed": Kind(issuer=""),
    "ed25519": Kind(key="ed25519"),
}
WEAK = {
    "weak-key": Kind(key="rsa:1024"),
    "weak-authority": Kind(issuer="weak-ca"),
}
REFUSED = {
    "server-only": Kind({"extendedKeyUsage": "serverAuth"}),
    "server-only-authority": Kind(issuer="server-ca"),
    "expired": Kind(expired=True),
    "expired-authority": Kind(issuer="expired-ca"),
    "unknown-authority": Kind(issuer="other-ca", trusted=("ca",)),
    "untrusted-twin-authority": Kind({"authorityKeyIdentifier": "none"}, "untrusted-twin-ca", trusted=("ca",)),
    "untrusted-self-signed": Kind(issuer="", subject="/CN=self-signed", trusted=("self-signed",)),
    "named-like-a-trusted-authority": Kind({"authorityKeyIdentifier": "none"}, "untrusted-twin-ca", "/CN=ca",
                                           trusted=("ca",)),
    "expired-and-named-like-its-authority": Kind({"authorityKeyIdentifier": "none"}, subject="/CN=ca",
                                                 expired=True),
    "expired-namesake-without-seconds": Kind({"authorityKeyIdentifier": "none"}, "rsa-ca", "/CN=rsa-ca", "rsa:2048",
                                             expired=True, without_seconds=True),
    "signed-by-a-leaf": Kind(issuer="no-usage"),
    "unmarked-authority": Kind(issuer="unmarked-ca"),
    "list-signing-authority": Kind(issuer="list-signing-ca"),
    "path-too-long": Kind(issuer="too-deep-ca"),
    "beyond-name-constraints": Kind({"subjectAltName": "IP:127.0.0.1,IP:127.0.0.9"}, "constrained-ca"),
    "unknown-critical-extension": Kind({"1.2.3.4": "critical,ASN1:NULL"}),
    "critical-netscape-type": Kind({"nsCertType": "critical,client,server"}),
    "sha1": Kind(options=("-sha1",)),
    "sha224": Kind(options=("-sha224",)),
    "ed448": Kind(key="ed448"),
}
# These kinds are for a member that admits only db.shop.test. Older versions of Go lack some of the checks.
NAMED = "IP:127.0.0.1,DNS:"
OF_ONE_HOST = {
    "the-host": Kind({"subjectAltName": NAMED + "db.shop.test"}),
    "wildcard-for-the-host": Kind({"subjectAltName": NAMED + "*.shop.test"}),
    "the-host-with-its-policy": Kind({"subjectAltName": NAMED + "db.shop.test", "certificatePolicies": "1.2.3.5"},
                                     "policy-ca"),
}
EVADING = {
    "excluded-host": Kind({"subjectAltName": NAMED + "db.shop.test"}, "excluding-ca"),
    "excluded-host-with-a-dot": Kind({"subjectAltName": NAMED + "db.shop.test."}, "excluding-ca"),
    "wildcard-for-an-excluded-host": Kind({"subjectAltName": NAMED + "*.shop.test"}, "excluding-ca"),
    "the-host-without-its-policy": Kind({"subjectAltName": NAMED + "db.shop.test"}, "policy-ca"),
}
HOSTS = {
    "another-address": Kind({"subjectAltName": "IP:127.0.0.9"}),
    "another-domain": Kind({"subjectAltName": "DNS:*.shop.test"}),
    "local-name": Kind({"subjectAltName": "IP:127.0.0.9,DNS:localhost"}),
    "no-host": Kind({"subjectAltName": None}),
}
KINDS = AUTHORITIES | ACCEPTED | WEAK | REFUSED | OF_ONE_HOST | EVADING | HOSTS


@dataclasses.dataclass(frozen=True)
class Identity:
    certificate: pathlib.Path  # The file also has the intermediate authorities.
    key: pathlib.Path
    authority: pathlib.Path

    def server_flags(self, sides=("", "peer-")):
        return [flag for side in sides
                for flag in (f"--{side}cert-file={self.certificate}", f"--{side}key-file={self.key}",
                             f"--{side}trusted-ca-file={self.authority}", f"--{side}client-cert-auth")]

    def client_flags(self):
        return [f"--cacert={self.authority}", f"--cert={self.certificate}", f"--key={self.key}"]


class Certificates:
    """Keeps its files in a subdirectory, and makes each of them once."""

    def __init__(self, directory):
        self.directory = pathlib.Path(directory) / "certificates"
        self.directory.mkdir(exist_ok=True)

    def make(self, name):
        identity = Identity(*(self.directory / f"{name}.{ending}" for ending in ("pem", "key", "trusted.pem")))
        if not identity.certificate.exists():
            identity.certificate.write_text("".join(map(self._text_of, _chain_of(name)[:-1] or [name])))
            identity.authority.write_text("".join(map(self._text_of, _trusted_for(name))))
        return identity

    def bundle(self, names):
        """Returns one file with the authorities of all these kinds."""
        path = self.directory / "bundle.pem"
        authorities = dict.fromkeys(one for name in names for one in _trusted_for(name))
        path.write_text("".join(map(self._text_of, authorities)))
        return path

    def revocation_list(self, name):
        """Returns a list in DER format that revokes one kind."""
        (self.directory / "index").write_text("")
        (self.directory / "number").write_text("01\n")
        (self.directory / "ca.conf").write_text(
            "[ca]\ndefault_ca=own\n[own]\ndatabase=index\ncrlnumber=number\ndefault_md=sha256\n")
        authority = "ca", "-config", "ca.conf", "-cert", "ca.crt", "-keyfile", "ca.key"
        self._openssl(*authority, "-revoke", self.make(name).certificate)
        self._openssl(*authority, "-gencrl", "-crldays", "1", "-out", "list.pem")
        self._openssl("crl", "-in", "list.pem", "-outform", "DER", "-out", "list.der")
        return self.directory / "list.der"

    def context(self, name=None):
        """Returns the context of a client that presents this kind, even a weak one, and verifies no server."""
        context = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
        context.check_hostname, context.verify_mode = False, ssl.CERT_NONE
        context.set_ciphers("DEFAULT:@SECLEVEL=0")
        if name:
            identity = self.make(name)
            context.load_cert_chain(identity.certificate, identity.key)
        return context

    def _openssl(self, *words, **variables):
        done = subprocess.run(["openssl", *words], cwd=self.directory, env=os.environ | variables,
                              capture_output=True, text=True, check=False)
        assert done.returncode == 0, f"{words}: {done.stderr}"

    def _text_of(self, name):
        path = self.directory / f"{name}.crt"
        if not path.exists():
            self._issue(name, KINDS[name])
        return path.read_text()

    def _issue(self, name, kind):
        for needed in {kind.issuer, kind.key} & KINDS.keys() - {name}:
            self._text_of(needed)
        if kind.key in AUTHORITIES:
            key = "-key", f"{kind.key}.key"
        elif kind.key.startswith("P-"):
            key = "-newkey", "ec", "-pkeyopt", f"ec_paramgen_curve:{kind.key}"
        else:
            key = "-newkey", kind.key
        self._openssl("req", "-new", *key, "-nodes", "-subj", kind.subject or f"/CN={name}", "-keyout", f"{name}.key",
                      "-out", f"{name}.csr")
        extensions = (AUTHORITY if name in AUTHORITIES else LEAF) | kind.extensions
        (self.directory / f"{name}.ext").write_text(
            "".join(f"{extension}={value}\n" for extension, value in extensions.items() if value))
        signer = ("-CA", f"{kind.issuer}.crt", "-CAkey", f"{kind.issuer}.key")
        clock = {}
        if kind.expired:  # OpenSSL 3.0 has no option for the dates, and 3.5 refuses a negative number of days.
            clock = {"LD_PRELOAD": glob.glob("/usr/lib/*/faketime/libfaketimeMT.so.1")[0], "FAKETIME": "-31d"}
        self._openssl("x509", "-req", "-in", f"{name}.csr", *(signer if kind.issuer else ("-key", f"{name}.key")),
                      "-days", "30", "-extfile", f"{name}.ext", "-out", f"{name}.crt", *kind.options, **clock)
        if kind.without_seconds:
            self._drop_seconds_of_expiry(name, kind.issuer)

    def _drop_seconds_of_expiry(self, name, issuer):
        """A GeneralizedTime without seconds is as long as the UTCTime that it replaces, so no length changes."""
        path, signature_bytes = self.directory / f"{name}.crt", 256
        der = re.sub(rb"(?<=Z)\x17\r(\d{10})\d\dZ", b"\x18\r20\\1Z", ssl.PEM_cert_to_DER_cert(path.read_text()))
        (self.directory / "signed").write_bytes(der[4:8 + int.from_bytes(der[6:8])])
        self._openssl("dgst", "-sha256", "-sign", f"{issuer}.key", "-out", "signature", "signed")
        path.write_text(ssl.DER_cert_to_PEM_cert(der[:-signature_bytes] + (self.directory / "signature").read_bytes()))


def _chain_of(name):
    return [name, *_chain_of(KINDS[name].issuer)] if name else []


def _trusted_for(name):
    return KINDS[name].trusted or _chain_of(name)[-1:]
