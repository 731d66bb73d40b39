// Prints a namespace's values as JSON, and again after each change. See docs/guides/applications.md.
//
// Usage: CONFMAN_URL=… CONFMAN_TOKEN_FILE=… [CONFMAN_CA_FILE=…] go run watch.go /shop values.json
package main

import (
	"bytes"
	"crypto/tls"
	"crypto/x509"
	"encoding/json"
	"fmt"
	"io"
	"log"
	"math/rand"
	"net/http"
	"os"
	"strings"
	"time"
)

// read returns the JSON text and its index. Given an index, it waits for a change; no text means that there was none.
func read(url, index string) (text []byte, next string, err error) {
	// Kubernetes replaces the token and the CA, so read both for every request.
	token, err := os.ReadFile(os.Getenv("CONFMAN_TOKEN_FILE"))
	if err != nil {
		return nil, "", err
	}
	transport := &http.Transport{Proxy: http.ProxyFromEnvironment, DisableKeepAlives: true}
	if ca, err := os.ReadFile(os.Getenv("CONFMAN_CA_FILE")); err == nil {
		transport.TLSClientConfig = &tls.Config{RootCAs: x509.NewCertPool()}
		transport.TLSClientConfig.RootCAs.AppendCertsFromPEM(ca)
	}
	client := http.Client{Transport: transport, Timeout: 10 * time.Second}
	if index != "" {
		url, client.Timeout = url+"&wait=30s&index="+index, 45*time.Second
	}

	request, err := http.NewRequest(http.MethodGet, url, nil)
	if err != nil {
		return nil, "", err
	}
	request.Header.Set("Authorization", "Bearer "+strings.TrimSpace(string(token)))
	response, err := client.Do(request)
	if err != nil {
		return nil, "", err
	}
	defer response.Body.Close()
	text, err = io.ReadAll(response.Body)
	next = response.Header.Get("Confman-Index") // A proxy's own page has none.
	if next == "" || response.StatusCode != http.StatusNotModified && (response.StatusCode != http.StatusOK || !json.Valid(text)) {
		return nil, "", fmt.Errorf("%s: %s", response.Status, text)
	}
	return text, next, err
}

// watch passes the values to apply whenever they change. If the first read fails, it starts from the saved ones.
func watch(namespace, saved string, apply func(json.RawMessage)) {
	server := strings.TrimSuffix(os.Getenv("CONFMAN_URL"), "/")
	url := server + "/api/v1/effective" + strings.TrimSuffix(namespace, "/") + "?plain=true"
	var current []byte
	for index := ""; ; {
		text, next, err := read(url, index)
		index = next
		if err == nil && len(text) > 0 {
			if !bytes.Equal(text, current) {
				current = text
				apply(current)
			}
			if err = os.WriteFile(saved+".new", text, 0o600); err == nil {
				err = os.Rename(saved+".new", saved)
			}
		}
		if err != nil {
			log.Print("retrying: ", err)
			if last, _ := os.ReadFile(saved); current == nil && json.Valid(last) {
				current = last
				apply(current)
			}
			time.Sleep(time.Duration(500+rand.Intn(1000)) * time.Millisecond)
		}
	}
}

func main() {
	if len(os.Args) != 3 {
		log.Fatal("usage: CONFMAN_URL=… CONFMAN_TOKEN_FILE=… watch NAMESPACE SAVED_FILE")
	}
	watch(os.Args[1], os.Args[2], func(values json.RawMessage) {
		line, _ := json.Marshal(values) // Cannot fail: the text is valid JSON.
		fmt.Println(string(line))
	})
}
