// What a team's values look like over HTTP, with an API key.

package cases

import (
	"bufio"
	"errors"
	"io"
	"net/http"
	"strings"
)

// openRoute returns the body of a route for the team's path.
func (a *tenant) openRoute(route string, header http.Header) io.ReadCloser {
	a.Helper()
	request, err := http.NewRequest(http.MethodGet, a.proxy+a.store.corePath("pods/demo-0:8080/proxy/api/v1/"+route+a.path()), nil)
	a.check(err)
	request.Header = header
	request.Header.Set("X-API-Key", a.store.apiKey)
	response, err := httpClient.Do(request)
	a.check(err)
	if response.StatusCode != http.StatusOK {
		defer response.Body.Close()
		problem, _ := io.ReadAll(response.Body)
		a.Fatalf("GET %s: %s: %s", request.URL.Path, response.Status, problem)
	}
	return response.Body
}

func (a *tenant) expectHTTPRead(part string) {
	a.Helper()
	eventually(a.T, "a reader gets "+part, func() error {
		body := a.openRoute("effective", http.Header{})
		defer body.Close()
		view, err := io.ReadAll(body)
		return errors.Join(err, contains(string(view), part))
	})
}

// firstWatchEvent returns the fields of the first event of a watch, which resumes after `position` unless that is empty.
func (a *tenant) firstWatchEvent(position string) map[string]string {
	a.Helper()
	header := http.Header{}
	if position != "" {
		header.Set("Last-Event-ID", position)
	}
	body := a.openRoute("watch", header)
	defer body.Close()
	event, lines := map[string]string{}, bufio.NewScanner(body)
	for lines.Scan() {
		if name, value, isField := strings.Cut(lines.Text(), ":"); isField {
			event[name] = strings.TrimSpace(value)
		} else if event["event"] != "" {
			a.Logf("The watch starts with %v", event)
			return event
		}
	}
	a.Fatalf("The watch ended without an event: %v", lines.Err())
	return nil
}
