// Command poller reads a URL repeatedly with the token in a file, and prints each result on one line. Like most
// applications, it loads its CAs only once.
package main

import (
	"bytes"
	"fmt"
	"io"
	"net/http"
	"os"
	"strings"
	"time"
)

// A Service chooses a pod for each connection, so none is reused.
var client = http.Client{Timeout: 2 * time.Second, Transport: &http.Transport{DisableKeepAlives: true}}

func read(url, tokenFile string) (string, error) {
	token, err := os.ReadFile(tokenFile)
	if err != nil {
		return "", err
	}
	request, err := http.NewRequest(http.MethodGet, url, nil)
	if err != nil {
		return "", err
	}
	request.Header.Set("Authorization", "Bearer "+string(token))
	response, err := client.Do(request)
	if err != nil {
		return "", err
	}
	defer response.Body.Close()
	if response.StatusCode != http.StatusOK {
		return response.Status, nil
	}
	body, err := io.ReadAll(response.Body)
	return string(bytes.TrimSpace(body)), err
}

func main() {
	interval := 100 * time.Millisecond
	if strings.HasPrefix(os.Args[1], "https:") {
		// Handshakes take CPU time that the nodes need on a busy machine.
		interval = 500 * time.Millisecond
	}
	for range time.Tick(interval) {
		result, err := read(os.Args[1], os.Args[2])
		if err != nil {
			result = err.Error()
		}
		fmt.Println(result)
	}
}
