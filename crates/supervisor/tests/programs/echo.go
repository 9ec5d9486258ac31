// Echoes the letters of each input line in map iteration order, and prints periodic heartbeats.
package main

import (
	"bufio"
	"fmt"
	"math/rand"
	"os"
	"time"
)

func main() {
	start, heartbeats, lines := time.Now(), time.Tick(9*time.Millisecond), make(chan string)
	go func() {
		for in := bufio.NewScanner(os.Stdin); in.Scan(); {
			lines <- in.Text()
		}
	}()
	for {
		select {
		case <-heartbeats:
			fmt.Println(time.Since(start), "beat", rand.Int())
		case line := <-lines:
			letters, order := map[rune]bool{}, ""
			for _, letter := range line {
				letters[letter] = true
			}
			for letter := range letters {
				order += string(letter)
			}
			fmt.Println(time.Since(start), order)
		}
	}
}
