package syncs

import (
	"fmt"
	"runtime/debug"
	"sync"
)

// Parallel calls f for all items concurrently and returns the results in order. If a call panics,
// Parallel panics in the caller's goroutine, where the request's server can recover.
func Parallel[In, T any](items []In, f func(In) T) []T {
	results := make([]T, len(items))
	panics := make(chan string, len(items))
	var running sync.WaitGroup
	for i, item := range items {
		running.Go(func() {
			defer func() {
				if cause := recover(); cause != nil {
					panics <- fmt.Sprintf("%v\n%s", cause, debug.Stack())
				}
			}()
			results[i] = f(item)
		})
	}
	running.Wait()
	if len(panics) > 0 {
		panic(<-panics)
	}
	return results
}
