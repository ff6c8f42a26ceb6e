-- SPDX-License-Identifier: MPL-2.0
-- Writes a binary value and reads it back (docs/clients/raw-zeromq.md).
--
-- Install luajit and lua-messagepack, and run: luajit client.lua tcp://127.0.0.1:7238
-- The program calls libzmq through the FFI.
--
-- - Do not call set_string("binary"), which also encodes names as `bin`.
-- - Format revisions with ("%d"):format(revision), because print and `..` round to 14 digits.
-- - zmq_recv truncates an oversized reply and returns its full size.
-- - End the context before the program ends, or LuaJIT unloads libzmq under its running threads.

local ffi, msgpack = require "ffi", require "MessagePack"
ffi.cdef [[
void *zmq_ctx_new(void), *zmq_socket(void *, int);
int zmq_setsockopt(void *, int, const void *, size_t), zmq_connect(void *, const char *);
int zmq_send(void *, const void *, size_t, int), zmq_recv(void *, void *, size_t, int);
int zmq_close(void *), zmq_ctx_term(void *);
]]
local zmq = ffi.load "libzmq.so.5"
local REQ, LINGER, RCVTIMEO, CAPACITY = 3, 17, 27, 8 * 1024 * 1024
local context = zmq.zmq_ctx_new()
local socket, buffer = zmq.zmq_socket(context, REQ), ffi.new("char[?]", CAPACITY)
zmq.zmq_setsockopt(socket, LINGER, ffi.new("int[1]", 0), 4)
zmq.zmq_setsockopt(socket, RCVTIMEO, ffi.new("int[1]", 6000), 4)
if os.getenv("RAFTBUS_KEY") then
    local keys = io.lines(os.getenv("RAFTBUS_KEY"))
    -- ZMQ_CURVE_SERVERKEY, ZMQ_CURVE_PUBLICKEY and ZMQ_CURVE_SECRETKEY
    for _, option in ipairs { 50, 48, 49 } do zmq.zmq_setsockopt(socket, option, keys():sub(8), 40) end
end
assert(zmq.zmq_connect(socket, arg[1]) == 0)

local function ask(request)
    local body = msgpack.pack(request)
    zmq.zmq_send(socket, body, #body, 0)
    local size = zmq.zmq_recv(socket, buffer, CAPACITY, 0)
    assert(size >= 0 and size <= CAPACITY, "missing or truncated reply")
    return msgpack.unpack(ffi.string(buffer, size))
end

ask { op = "SET", key = "recipe/lua", value = "\0\255red" }
local value = ask({ op = "GET", key = "recipe/lua" }).value
print((value:gsub(".", function(byte) return ("%02x"):format(byte:byte()) end)))
zmq.zmq_close(socket)
zmq.zmq_ctx_term(context)
