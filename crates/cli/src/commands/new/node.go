// A key-value store for the `lin-kv` workload. The first node is the primary and
// stores all data in memory; the other nodes forward requests to it.
// Messages use the Maelstrom protocol: one JSON object per line on stdin and stdout.

package main

import (
	"bufio"
	"encoding/json"
	"fmt"
	"os"
)

type body = map[string]any

type message struct {
	Src  string `json:"src"`
	Dest string `json:"dest"`
	Body body   `json:"body"`
}

var store = map[any]any{}

func handle(request body) body {
	key := request["key"]
	value, found := store[key]
	switch {
	case request["type"] == "write":
		store[key] = request["value"]
		return body{"type": "write_ok"}
	case !found:
		return body{"type": "error", "code": 20, "text": "key not found"}
	case request["type"] == "read":
		return body{"type": "read_ok", "value": value}
	case value != request["from"]:
		return body{"type": "error", "code": 22, "text": fmt.Sprint("current value is ", value)}
	}
	store[key] = request["to"]
	return body{"type": "cas_ok"}
}

func main() {
	var me, primary string
	in, out := bufio.NewScanner(os.Stdin), json.NewEncoder(os.Stdout)
	in.Buffer(nil, 64<<20)
	// In lockstep, as on macOS, Windows and Arm, the node says when it has finished a step.
	// To add timers, see Anachron's docs/node-runtime.md#lockstep.
	if os.Getenv("ANACHRON_LOCKSTEP") != "" {
		fmt.Println("@lockstep")
	}
	for in.Scan() {
		if in.Text() == "@step" {
			fmt.Println("@idle")
		}
		if in.Bytes()[0] == '@' {
			continue
		}
		var received message
		if err := json.Unmarshal(in.Bytes(), &received); err != nil {
			panic(err)
		}
		client, request := received.Src, received.Body
		if request["type"] == "init" {
			me, primary = request["node_id"].(string), request["node_ids"].([]any)[0].(string)
			out.Encode(message{me, client, body{"type": "init_ok", "in_reply_to": request["msg_id"]}})
		} else if me == primary {
			reply := handle(request)
			reply["in_reply_to"] = request["msg_id"]
			out.Encode(message{me, client, reply})
		} else {
			// Keep the client as the sender, so that the primary replies to it directly.
			out.Encode(message{client, primary, request})
		}
	}
}
