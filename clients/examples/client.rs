// SPDX-License-Identifier: MPL-2.0
// Writes a binary value and reads it back (docs/clients/raw-zeromq.md).
//
// Copy this file to src/main.rs of a package that depends on the crates zmq, rmp-serde, serde_bytes
// and serde (feature "derive"), and run: cargo run tcp://127.0.0.1:7238
//
// Encode structs with to_vec_named and mark byte fields with serde_bytes; both otherwise become arrays.

use serde::{Deserialize, Serialize};

#[derive(Serialize)]
struct Request<'a> {
    op: &'a str,
    key: &'a str,
    #[serde(with = "serde_bytes", skip_serializing_if = "<[u8]>::is_empty")]
    value: &'a [u8],
}

#[derive(Deserialize)]
struct Reply {
    ok: bool,
    #[serde(default, with = "serde_bytes")]
    value: Option<Vec<u8>>,
}

fn ask(socket: &zmq::Socket, request: &Request) -> Reply {
    socket.send(rmp_serde::to_vec_named(request).unwrap(), 0).unwrap();
    rmp_serde::from_slice(&socket.recv_bytes(0).expect("no answer")).unwrap()
}

fn main() {
    let socket = zmq::Context::new().socket(zmq::REQ).unwrap();
    socket.set_req_relaxed(true).unwrap();
    socket.set_req_correlate(true).unwrap();
    socket.set_linger(0).unwrap();
    socket.set_rcvtimeo(6000).unwrap();
    if let Ok(path) = std::env::var("RAFTBUS_KEY") {
        let file = std::fs::read_to_string(path).unwrap();
        let words: Vec<_> = file.split_whitespace().collect();
        socket.set_curve_serverkey(words[1].as_bytes()).unwrap();
        socket.set_curve_publickey(words[3].as_bytes()).unwrap();
        socket.set_curve_secretkey(words[5].as_bytes()).unwrap();
    }
    socket.connect(&std::env::args().nth(1).unwrap()).unwrap();
    assert!(ask(&socket, &Request { op: "SET", key: "recipe/rust", value: b"\x00\xffred" }).ok);
    let reply = ask(&socket, &Request { op: "GET", key: "recipe/rust", value: b"" });
    for byte in reply.value.unwrap() {
        print!("{byte:02x}");
    }
}
