// SPDX-License-Identifier: MPL-2.0
// Writes a binary value and reads it back (docs/clients/raw-zeromq.md).
//
// Install golang-go, golang-github-vmihailenco-msgpack.v5-dev and libzmq3-dev, and run:
//   GO111MODULE=off GOPATH=/usr/share/gocode go run client.go tcp://127.0.0.1:7238
// The program uses cgo; github.com/pebbe/zmq4 wraps the same calls.
//
// - Send an empty value as []byte{}, because a nil slice omits the field.
// - Decode into a struct. In a map[string]any, an integer's type depends on its size.
// - Retry calls that fail with EINTR, and use each socket from one goroutine at a time.
// - Connect a go-zeromq/zmq4 DEALER to one node only, because it sends each message to all peers.

package main

// #cgo LDFLAGS: -lzmq
// #include <zmq.h>
import "C"
import (
	"fmt"
	"os"
	"syscall"
	"unsafe"

	"github.com/vmihailenco/msgpack/v5"
)

type Reply struct {
	Value []byte `msgpack:"value"`
}

var socket = C.zmq_socket(C.zmq_ctx_new(), C.ZMQ_REQ)
var buffer = make([]byte, 8<<20)

func retry(call func() (C.int, error)) C.int {
	for {
		if size, err := call(); size >= 0 {
			return size
		} else if err != syscall.EINTR {
			panic(err)
		}
	}
}

func ask(request map[string]any) (reply Reply) {
	body, _ := msgpack.Marshal(request)
	retry(func() (C.int, error) {
		size, err := C.zmq_send(socket, unsafe.Pointer(&body[0]), C.size_t(len(body)), 0)
		return size, err
	})
	size := retry(func() (C.int, error) {
		size, err := C.zmq_recv(socket, unsafe.Pointer(&buffer[0]), C.size_t(len(buffer)), 0)
		return size, err
	})
	if err := msgpack.Unmarshal(buffer[:size], &reply); err != nil {
		panic(err)
	}
	return reply
}

func authenticate(path string) {
	file, err := os.Open(path)
	if err != nil {
		panic(err)
	}
	defer file.Close()
	for _, option := range []C.int{C.ZMQ_CURVE_SERVERKEY, C.ZMQ_CURVE_PUBLICKEY, C.ZMQ_CURVE_SECRETKEY} {
		var name, key string
		if _, err := fmt.Fscan(file, &name, &key); err != nil {
			panic(err)
		}
		C.zmq_setsockopt(socket, option, unsafe.Pointer(&[]byte(key)[0]), C.size_t(len(key)))
	}
}

func main() {
	for option, value := range map[C.int]C.int{C.ZMQ_LINGER: 0, C.ZMQ_RCVTIMEO: 6000} {
		C.zmq_setsockopt(socket, option, unsafe.Pointer(&value), C.sizeof_int)
	}
	if path := os.Getenv("RAFTBUS_KEY"); path != "" {
		authenticate(path)
	}
	C.zmq_connect(socket, C.CString(os.Args[1]))
	ask(map[string]any{"op": "SET", "key": "recipe/go", "value": []byte("\x00\xffred")})
	fmt.Printf("%x\n", ask(map[string]any{"op": "GET", "key": "recipe/go"}).Value)
}
