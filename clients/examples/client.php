<?php
// SPDX-License-Identifier: MPL-2.0
// Writes a binary value and reads it back (docs/clients/raw-zeromq.md).
//
// Install php-cli, php-zmq and php-msgpack, and run: php client.php tcp://127.0.0.1:7238
//
// Send maps as associative arrays. Cast received maps to (array), because an empty map decodes as an object.

$socket = new ZMQSocket(new ZMQContext(), ZMQ::SOCKET_REQ);
$socket->setSockOpt(ZMQ::SOCKOPT_REQ_RELAXED, 1);
$socket->setSockOpt(ZMQ::SOCKOPT_REQ_CORRELATE, 1);
$socket->setSockOpt(ZMQ::SOCKOPT_LINGER, 0);
$socket->setSockOpt(ZMQ::SOCKOPT_RCVTIMEO, 6000);
if (getenv("RAFTBUS_KEY")) {
    $keys = preg_split('/\s+/', file_get_contents(getenv("RAFTBUS_KEY")));
    // ZMQ_CURVE_SERVERKEY, ZMQ_CURVE_PUBLICKEY and ZMQ_CURVE_SECRETKEY
    foreach ([1 => 50, 3 => 48, 5 => 49] as $word => $option) $socket->setSockOpt($option, $keys[$word]);
}
$socket->connect($argv[1]);

function ask(string $op, array $fields): array {
    global $socket;
    $socket->send(msgpack_pack(["op" => $op] + $fields));
    $body = $socket->recv();    // false on timeout
    if ($body === false) throw new RuntimeException("no answer");
    return (array) msgpack_unpack($body);
}

ask("SET", ["key" => "recipe/php", "value" => "\x00\xffred"]);
echo bin2hex(ask("GET", ["key" => "recipe/php"])["value"]), "\n";
