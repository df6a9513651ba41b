// Command goodclient requests a URL again and again on one connection, and prints the 99th
// percentile of the latency. It fails unless every response is a 200.
//
//	goodclient URL COUNT
package main

import (
	"errors"
	"fmt"
	"io"
	"net/http"
	"os"
	"slices"
	"strconv"
	"time"
)

func main() {
	if err := run(os.Args[1:]); err != nil {
		fmt.Fprintln(os.Stderr, "goodclient:", err)
		os.Exit(1)
	}
}

func run(args []string) error {
	if len(args) != 2 {
		return errors.New("give a URL and the number of requests")
	}
	count, err := strconv.Atoi(args[1])
	if err != nil || count < 1 {
		return fmt.Errorf("%q is not a number of requests", args[1])
	}
	client := &http.Client{Timeout: time.Minute}
	took := make([]time.Duration, count)
	for i := range took {
		began := time.Now()
		if err := get(client, args[0]); err != nil {
			return fmt.Errorf("request %d, after %s: %w", i+1, time.Since(began), err)
		}
		took[i] = time.Since(began)
	}
	slices.Sort(took)
	fmt.Println(took[count*99/100])
	return nil
}

func get(client *http.Client, url string) error {
	answer, err := client.Get(url)
	if err != nil {
		return err
	}
	defer answer.Body.Close()
	if answer.StatusCode != http.StatusOK {
		return errors.New(answer.Status)
	}
	_, err = io.Copy(io.Discard, answer.Body)
	return err
}
