// An echo node with a worker for each CPU. One worker blocks on the input.
package main

import (
	"encoding/json"
	"os"
	"runtime"
)

type message struct {
	Src  string                 `json:"src"`
	Dest string                 `json:"dest"`
	Body map[string]interface{} `json:"body"`
}

func answer(request message) {
	request.Body["type"] = request.Body["type"].(string) + "_ok"
	request.Body["in_reply_to"] = request.Body["msg_id"]
	json.NewEncoder(os.Stdout).Encode(message{request.Dest, request.Src, request.Body})
}

func main() {
	tasks := make(chan func(), 1000)
	tasks <- func() {
		input := json.NewDecoder(os.Stdin)
		for {
			var request message
			if input.Decode(&request) != nil {
				os.Exit(0)
			}
			tasks <- func() { answer(request) }
		}
	}
	work := func() {
		for task := range tasks {
			task()
		}
	}
	for worker := 1; worker < runtime.NumCPU(); worker++ {
		go work()
	}
	work()
}
