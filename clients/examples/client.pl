# SPDX-License-Identifier: MPL-2.0
# Writes a binary value and reads it back (docs/clients/raw-zeromq.md).
#
# Install libzmq-ffi-perl and libdata-messagepack-perl, and run: perl client.pl tcp://127.0.0.1:7238
#
# - Pack with ->utf8 so that names become `str`. Unpack without it to keep values binary.
# - Force integers with `0 + $n` or int(...). Avoid prefer_integer, which also converts values such as "5".
# - Keep the context in a variable, or its sockets close.

use strict;
use warnings;
use Data::MessagePack;
use ZMQ::FFI qw(ZMQ_REQ ZMQ_REQ_RELAXED ZMQ_REQ_CORRELATE ZMQ_LINGER ZMQ_RCVTIMEO);

my $packer   = Data::MessagePack->new->utf8;
my $unpacker = Data::MessagePack->new;
my $context  = ZMQ::FFI->new;
my $socket   = $context->socket(ZMQ_REQ);
$socket->set(ZMQ_REQ_RELAXED,   'int', 1);
$socket->set(ZMQ_REQ_CORRELATE, 'int', 1);
$socket->set(ZMQ_LINGER,        'int', 0);
$socket->set(ZMQ_RCVTIMEO,      'int', 6000);
if ($ENV{RAFTBUS_KEY}) {
    open my $keys, '<', $ENV{RAFTBUS_KEY} or die $!;
    # ZMQ_CURVE_SERVERKEY, ZMQ_CURVE_PUBLICKEY and ZMQ_CURVE_SECRETKEY
    $socket->set($_, 'string', (split ' ', readline $keys)[1]) for 50, 48, 49;
}
$socket->connect($ARGV[0]);

sub ask {
    my ($op, %fields) = @_;
    $socket->send($packer->pack({ op => $op, %fields }));
    return $unpacker->unpack($socket->recv);    # dies on timeout
}

ask('SET', key => 'recipe/perl', value => "\x00\xffred");
print unpack('H*', ask('GET', key => 'recipe/perl')->{value}), "\n";
