// Prints a namespace's values as JSON, and again after each change. See docs/guides/applications.md.
//
// Usage: CONFMAN_URL=… CONFMAN_TOKEN_FILE=… [CONFMAN_CA_FILE=…] go run watch.go /shop values.json
package main

import (
	"bytes"
	"crypto/tls"
	"crypto/x509"
	"encoding/json"
	"errors"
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
	// A redirect could take the token to a subdomain, another port or plain HTTP.
	client.CheckRedirect = func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse }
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

// watch passes the values to apply whenever they change, and again if it fails. In an outage, it starts from the saved ones.
func watch(namespace, saved string, apply func(json.RawMessage) error) {
	server := strings.TrimSuffix(os.Getenv("CONFMAN_URL"), "/")
	url := server + "/api/v1/effective" + strings.TrimSuffix(namespace, "/") + "?plain=true"
	var applied []byte
	use := func(text []byte) (err error) {
		if bytes.Equal(text, applied) {
			return nil
		}
		defer func() {
			if cause := recover(); cause != nil {
				err = fmt.Errorf("panic: %v", cause)
			}
		}()
		applied = nil // If apply fails, the application may have half of the values.
		if err = apply(text); err == nil {
			applied = text
		}
		return err
	}

	for index := ""; ; {
		text, next, err := read(url, index)
		index = next
		if err != nil {
			if last, _ := os.ReadFile(saved); applied == nil && json.Valid(last) {
				err = errors.Join(err, use(last))
			}
		} else if len(text) > 0 {
			if err = use(text); err == nil {
				err = save(saved, text)
			}
		}
		if err != nil {
			log.Print("retrying: ", err)
			index = ""
			time.Sleep(time.Duration(500+rand.Intn(1000)) * time.Millisecond)
		}
	}
}

func save(path string, text []byte) error {
	if err := os.WriteFile(path+".new", text, 0o600); err != nil {
		return err
	}
	return os.Rename(path+".new", path)
}

func main() {
	if len(os.Args) != 3 {
		log.Fatal("usage: CONFMAN_URL=… CONFMAN_TOKEN_FILE=… watch NAMESPACE SAVED_FILE")
	}
	watch(os.Args[1], os.Args[2], func(values json.RawMessage) error {
		return json.NewEncoder(os.Stdout).Encode(values)
	})
}
