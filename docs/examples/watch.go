// Prints a namespace's effective view as JSON, and again after each change.
//
// Usage: go run watch.go http://demo.config.svc:8080 /teams/payments /var/run/confman/token
// For https, set SSL_CERT_FILE to the file with the cluster's CA.
package main

import (
	"crypto/tls"
	"crypto/x509"
	"encoding/json"
	"fmt"
	"io"
	"log"
	"math/rand"
	"net/http"
	"net/url"
	"os"
	"strings"
	"time"
)

var client = &http.Client{Timeout: 45 * time.Second}

type page struct {
	Items []struct {
		Key   string
		Value json.RawMessage
	}
	Pagination struct{ NextCursor string }
}

// reloadCA makes the client trust what SSL_CERT_FILE holds now. By itself, Go reads that file only once.
func reloadCA() {
	roots, systemErr := x509.SystemCertPool()
	ca, fileErr := os.ReadFile(os.Getenv("SSL_CERT_FILE"))
	if systemErr == nil && fileErr == nil && roots.AppendCertsFromPEM(ca) {
		transport := http.DefaultTransport.(*http.Transport).Clone()
		transport.TLSClientConfig = &tls.Config{RootCAs: roots}
		client.CloseIdleConnections()
		client.Transport = transport
	}
}

// get returns one page and its log index. The page is nil if nothing has changed.
func get(address, tokenFile string) (result *page, index string, err error) {
	token, err := os.ReadFile(tokenFile) // The kubelet rotates the token, so read it for every request.
	if err != nil {
		return nil, "", err
	}
	request, err := http.NewRequest(http.MethodGet, address, nil)
	if err != nil {
		return nil, "", err
	}
	request.Header.Set("Authorization", "Bearer "+strings.TrimSpace(string(token)))
	response, err := client.Do(request)
	if err != nil {
		return nil, "", err
	}
	defer response.Body.Close()
	if response.StatusCode == http.StatusOK {
		err = json.NewDecoder(response.Body).Decode(&result)
	} else if response.StatusCode != http.StatusNotModified {
		problem, _ := io.ReadAll(response.Body)
		err = fmt.Errorf("%s: %s", response.Status, problem)
	}
	return result, response.Header.Get("Confman-Index"), err
}

// watch passes each complete view to apply. After an error it retries, and the caller keeps the last one.
func watch(address, tokenFile string, apply func(map[string]json.RawMessage)) {
	for wait := ""; ; {
		config := map[string]json.RawMessage{}
		current, index, err := get(address+"?limit=1000"+wait, tokenFile)
		for err == nil && current != nil {
			for _, item := range current.Items {
				config[item.Key] = item.Value
			}
			if current.Pagination.NextCursor == "" {
				apply(config)
				break
			}
			current, _, err = get(address+"?limit=1000&cursor="+url.QueryEscape(current.Pagination.NextCursor), tokenFile)
		}
		if err != nil {
			log.Print("retrying: ", err)
			time.Sleep(time.Duration(500+rand.Intn(1000)) * time.Millisecond)
			reloadCA()
			continue
		}
		wait = "&wait=30s&index=" + index
	}
}

func main() {
	if len(os.Args) != 4 {
		log.Fatal("usage: watch URL NAMESPACE TOKEN_FILE")
	}
	watch(os.Args[1]+"/api/v1/effective"+strings.TrimSuffix(os.Args[2], "/"), os.Args[3], func(config map[string]json.RawMessage) {
		line, _ := json.Marshal(config) // Cannot fail: the values were parsed as JSON.
		fmt.Println(string(line))
	})
}
