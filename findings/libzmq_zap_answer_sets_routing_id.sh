#!/usr/bin/env bash
# zeromq.js 6.8.0 (npm `zeromq`, libzmq 4.3.5): a ZAP answer can name a connection's routing id.
#
# ZAP's specification describes the metadata of an answer as properties that the application can
# read from each message. libzmq also acts on one of them: a property "Identity" becomes the id by
# which a ROUTER knows the connection, in place of the five bytes that it would draw.
#
# Seen: 4.3.5 CURVE named-by-zap
#       4.3.5 NULL named-by-zap
set -euo pipefail
dir=$(mktemp -d)
trap 'rm -rf "$dir"' EXIT
cd "$dir"
npm install --silent --no-audit --no-fund --prefix . zeromq@6.8.0 >/dev/null
cat >seen.mjs <<'END'
import { setTimeout } from "node:timers/promises";
import { Dealer, Reply, Router, curveKeyPair, version } from "zeromq";

const handler = new Reply();
await handler.bind("inproc://zeromq.zap.01");
for (const curve of [true, false]) {
  const [ours, theirs] = [curveKeyPair(), curveKeyPair()];
  const server = new Router({ zapDomain: "test", ...(curve && { curveServer: true, curveSecretKey: ours.secretKey }) });
  await server.bind("tcp://127.0.0.1:*");
  const client = new Dealer(curve
    ? { curveServerKey: ours.publicKey, curvePublicKey: theirs.publicKey, curveSecretKey: theirs.secretKey }
    : {});
  client.connect(server.lastEndpoint);
  await client.send("hello");
  const question = await handler.receive();
  await setTimeout(200);
  await handler.send([question[0], question[1], "200", "", "user", "\x08Identity\0\0\0\x0cnamed-by-zap"]);
  const [id] = await server.receive();
  console.log(version, String(question[5]), id[0] ? String(id) : `${id.length} bytes`);
  server.close();
  client.close();
}
process.exit(0);
END
seen=$(timeout 60 node seen.mjs)
echo "$seen"
[ "$seen" = $'4.3.5 CURVE named-by-zap\n4.3.5 NULL named-by-zap' ] || {
    echo "this has changed" >&2
    exit 1
}
