// Goroutines that race or spin without making system calls. The first argument names a case.
package main

import (
	"os"
	"sync"
	"sync/atomic"
	"time"
)

const goroutines, rounds = 3, 40

var counter int

// A leaf function has no stack check, so only a signal can preempt it.
//
//go:noinline
func successor(value int) int { return value + 1 }

func race(isLocked bool) {
	var mutex sync.Mutex
	var group sync.WaitGroup
	group.Add(goroutines)
	for i := 0; i < goroutines; i++ {
		go func() {
			for round := 0; round < rounds; round++ {
				time.Sleep(5 * time.Millisecond)
				if isLocked {
					mutex.Lock()
				}
				counter = successor(counter)
				if isLocked {
					mutex.Unlock()
				}
			}
			group.Done()
		}()
	}
	group.Wait()
	if counter != goroutines*rounds {
		println("anachron: assertion failed: no update is lost")
	}
}

func main() {
	if os.Args[1] == "sleeper" {
		var isSet int32
		time.AfterFunc(10*time.Millisecond, func() { atomic.StoreInt32(&isSet, 1) })
		for atomic.LoadInt32(&isSet) == 0 {
		}
	} else {
		race(os.Args[1] == "mutex")
	}
	println("finished")
}
