// SPDX-License-Identifier: MPL-2.0
// Writes a binary value and reads it back (docs/clients/raw-zeromq.md).
//
// Install default-jdk-headless, libzmq-java, libzmq-jni and libmsgpack-java, and run:
//   java -cp /usr/share/java/jzmq.jar:/usr/share/java/msgpack-core.jar Client.java tcp://127.0.0.1:7238
//
// - Read values as bytes, and use each socket from one thread.
// - Debian's jzmq lacks CURVE, and nodes disconnect JeroMQ before 0.4.1, including libjeromq-java.

import java.util.HexFormat;
import org.msgpack.core.*;
import org.msgpack.value.*;
import org.zeromq.ZMQ;

class Client {
    static ZMQ.Socket socket;

    static MapValue ask(String op, Object... fields) throws Exception {
        MessageBufferPacker packer = MessagePack.newDefaultBufferPacker();
        packer.packMapHeader(1 + fields.length / 2).packString("op").packString(op);
        for (int i = 0; i < fields.length; i += 2) {
            packer.packString((String) fields[i]);
            if (fields[i + 1] instanceof byte[] bytes) {
                packer.packBinaryHeader(bytes.length).writePayload(bytes);
            } else {
                packer.packString((String) fields[i + 1]);
            }
        }
        socket.send(packer.toByteArray(), 0);
        byte[] body = socket.recv(0);
        if (body == null) throw new Exception("no answer");
        return MessagePack.newDefaultUnpacker(body).unpackValue().asMapValue();
    }

    public static void main(String[] arguments) throws Exception {
        socket = ZMQ.context(1).socket(ZMQ.REQ);
        socket.setReqRelaxed(true);
        socket.setReqCorrelate(true);
        socket.setLinger(0);
        socket.setReceiveTimeOut(6000);
        // A secured cluster needs JeroMQ from Maven and these lines, which are untested:
        // var file = java.nio.file.Path.of(System.getenv("RAFTBUS_KEY"));
        // var keys = java.nio.file.Files.readString(file).split("\\s+");
        // socket.setCurveServerKey(keys[1].getBytes());
        // socket.setCurvePublicKey(keys[3].getBytes());
        // socket.setCurveSecretKey(keys[5].getBytes());
        socket.connect(arguments[0]);
        ask("SET", "key", "recipe/java", "value", HexFormat.of().parseHex("00ff726564"));
        Value value = ask("GET", "key", "recipe/java").map().get(ValueFactory.newString("value"));
        System.out.println(HexFormat.of().formatHex(value.asRawValue().asByteArray()));
        System.exit(0);
    }
}
