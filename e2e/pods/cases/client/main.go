// Command client asks each URL among its arguments four times a second, and serves the tallies on port 8080.
package main

import (
	"encoding/json"
	"errors"
	"log"
	"net/http"
	"os"
	"sync"
	"time"
)

type tally struct {
	Requests int `json:"requests"`
	Failures int `json:"failures"`
	// The successes since the last failure.
	Streak      int    `json:"streak"`
	LastFailure string `json:"lastFailure"`
}

// A Service chooses a pod for each connection, so none is reused.
var client = http.Client{Timeout: 10 * time.Second, Transport: &http.Transport{DisableKeepAlives: true}}

func ask(url string) error {
	response, err := client.Get(url)
	if err != nil {
		return err
	}
	defer response.Body.Close()
	if response.StatusCode != http.StatusOK {
		return errors.New(response.Status)
	}
	return nil
}

func (t *tally) count(err error) {
	t.Requests++
	t.Streak++
	if err != nil {
		t.Failures++
		t.Streak, t.LastFailure = 0, time.Now().Format(time.TimeOnly)+" "+err.Error()
	}
}

func main() {
	var lock sync.Mutex
	tallies := map[string]*tally{}
	for _, url := range os.Args[1:] {
		own := &tally{}
		tallies[url] = own
		go func() {
			for range time.Tick(250 * time.Millisecond) {
				err := ask(url)
				lock.Lock()
				own.count(err)
				lock.Unlock()
			}
		}()
	}
	log.Fatal(http.ListenAndServe(":8080", http.HandlerFunc(func(response http.ResponseWriter, _ *http.Request) {
		lock.Lock()
		defer lock.Unlock()
		_ = json.NewEncoder(response).Encode(tallies)
	})))
}
