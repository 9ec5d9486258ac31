// A key-value store for the `lin-kv` workload. The first node is the primary and
// stores all data in memory; the other nodes forward requests to it.
// Messages use the Maelstrom protocol: one JSON object per line on stdin and stdout.

const store = new Map();
let me, primary;

function send(src, dest, body) {
  process.stdout.write(JSON.stringify({ src, dest, body }) + "\n");
}

function handle(body) {
  if (body.type === "write") {
    store.set(body.key, body.value);
    return { type: "write_ok" };
  }
  if (!store.has(body.key)) return { type: "error", code: 20, text: "key not found" };
  const value = store.get(body.key);
  if (body.type === "read") return { type: "read_ok", value };
  if (value !== body.from) return { type: "error", code: 22, text: `current value is ${value}` };
  store.set(body.key, body.to);
  return { type: "cas_ok" };
}

// In lockstep, as on macOS, Windows and Arm, the node says when it has finished a step.
// To add timers, see Anachron's docs/node-runtime.md#lockstep.
if (process.env.ANACHRON_LOCKSTEP) process.stdout.write("@lockstep\n");

require("readline").createInterface({ input: process.stdin }).on("line", (line) => {
  if (line === "@step") process.stdout.write("@idle\n");
  if (line.startsWith("@")) return;
  const { src: client, body } = JSON.parse(line);
  if (body.type === "init") {
    [me, primary] = [body.node_id, body.node_ids[0]];
    send(me, client, { type: "init_ok", in_reply_to: body.msg_id });
  } else if (me === primary) {
    send(me, client, { ...handle(body), in_reply_to: body.msg_id });
  } else {
    // Keep the client as the sender, so that the primary replies to it directly.
    send(client, primary, body);
  }
});
