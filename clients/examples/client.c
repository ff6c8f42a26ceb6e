// SPDX-License-Identifier: MPL-2.0
// Writes a binary value and reads it back (docs/clients/raw-zeromq.md).
//
// Install libczmq-dev and libmsgpack-dev, and run (with -lmsgpackc on Debian 12):
//   gcc client.c -lczmq -lmsgpack-c && ./a.out tcp://127.0.0.1:7238
//
// Avoid zsock_new_req, which connects before you can set options.

#include <czmq.h>
#include <msgpack.h>

static zframe_t* ask(zsock_t* socket, const char* op, const char* value, size_t size) {
    const char* words[] = {"op", op, "key", "recipe/c", "value"};
    msgpack_sbuffer body = {0};
    msgpack_packer packer = {&body, msgpack_sbuffer_write};
    msgpack_pack_map(&packer, value ? 3 : 2);
    for (int i = 0; i < (value ? 5 : 4); ++i)
        msgpack_pack_str_with_body(&packer, words[i], strlen(words[i]));
    if (value) msgpack_pack_bin_with_body(&packer, value, size);
    zsock_send(socket, "b", body.data, body.size);
    msgpack_sbuffer_destroy(&body);
    zframe_t* reply = zframe_recv(socket);
    if (!reply) exit(1);
    return reply;
}

static void authenticate(zsock_t* socket, const char* path) {
    char server[41], public[41], secret[41];
    FILE* file = fopen(path, "r");
    if (!file || fscanf(file, "%*s %40s %*s %40s %*s %40s", server, public, secret) != 3) {
        fprintf(stderr, "cannot read the key file %s\n", path);
        exit(1);
    }
    fclose(file);
    zsock_set_curve_serverkey(socket, server);
    zsock_set_curve_publickey(socket, public);
    zsock_set_curve_secretkey(socket, secret);
}

int main(int count, char** arguments) {
    zsock_t* socket = zsock_new(ZMQ_REQ);
    zsock_set_rcvtimeo(socket, 6000);
    if (getenv("RAFTBUS_KEY")) authenticate(socket, getenv("RAFTBUS_KEY"));
    zsock_connect(socket, "%s", arguments[1]);
    ask(socket, "SET", "\0\xffred", 5);
    zframe_t* frame = ask(socket, "GET", NULL, 0);
    msgpack_unpacked reply = {0};
    msgpack_unpack_next(&reply, (char*)zframe_data(frame), zframe_size(frame), NULL);
    for (uint32_t i = 0; i < reply.data.via.map.size; ++i) {
        msgpack_object field = reply.data.via.map.ptr[i].val;  // only the value is `bin`
        for (uint32_t at = 0; field.type == MSGPACK_OBJECT_BIN && at < field.via.bin.size; ++at)
            printf("%02x", (unsigned char)field.via.bin.ptr[at]);
    }
    zsock_destroy(&socket);
}
