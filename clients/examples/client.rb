# SPDX-License-Identifier: MPL-2.0
# Writes a binary value and reads it back (docs/clients/raw-zeromq.md).
#
# Install ruby-ffi-rzmq and ruby-msgpack, and run: ruby client.rb tcp://127.0.0.1:7238
#
# - Write names as literals or symbols, because ASCII-8BIT strings become `bin`. Pass values as
#   value.b to prevent conversion to UTF-8.
# - ffi-rzmq returns -1 instead of raising an exception.
# - Keep the context in a variable, and close its sockets first.

require "ffi-rzmq"
require "msgpack"

context = ZMQ::Context.new
socket = context.socket(ZMQ::REQ)
socket.setsockopt(ZMQ::REQ_RELAXED, 1)
socket.setsockopt(ZMQ::REQ_CORRELATE, 1)
socket.setsockopt(ZMQ::LINGER, 0)
socket.setsockopt(ZMQ::RCVTIMEO, 6000)
if ENV["RAFTBUS_KEY"]
  keys = File.readlines(ENV["RAFTBUS_KEY"]).map { |line| line.split[1] }
  # ZMQ_CURVE_SERVERKEY, ZMQ_CURVE_PUBLICKEY and ZMQ_CURVE_SECRETKEY
  [50, 48, 49].zip(keys) { |option, key| LibZMQ.zmq_setsockopt(socket.socket, option, key, 40) }
end
socket.connect(ARGV[0])

ask = lambda do |op, **fields|
  socket.send_string({ op: op, **fields }.to_msgpack)
  body = +""
  raise "no answer" if socket.recv_string(body) < 0
  MessagePack.unpack(body)
end

ask.call("SET", key: "recipe/ruby", value: "\x00\xffred".b)
puts ask.call("GET", key: "recipe/ruby")["value"].unpack1("H*")
socket.close
context.terminate
