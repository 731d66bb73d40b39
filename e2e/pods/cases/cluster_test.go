// Package cases runs real programs under real deployers, and compares what their pods serve with Confman's status. It needs
// only the standard library, and each test has a namespace of its own, so it can run repeatedly on one cluster.
package cases

import (
	"bufio"
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"strings"
	"sync"
	"testing"
	"time"

	"confman.io/e2e/pods/live"
)

// The longest that anything may take on two busy cores.
const patience = 4 * time.Minute

type fields = map[string]any

var (
	errNotFound = errors.New("not found")
	httpClient  = http.Client{Timeout: 20 * time.Second, Transport: &http.Transport{MaxIdleConnsPerHost: 8}}
)

// cluster reaches the API server through one `kubectl proxy`, so that polling starts no processes.
type cluster struct {
	live.Kubernetes
	proxy string
}

func connect(t *testing.T) cluster {
	t.Helper()
	kubernetes := live.Connect(t)
	proxy := kubernetes.Kubectl("admin", "proxy", "--port=0")
	printed, err := proxy.StdoutPipe()
	live.Check(t, err)
	live.Check(t, proxy.Start())
	t.Cleanup(func() {
		_ = proxy.Process.Kill()
		_ = proxy.Wait()
	})
	line, err := bufio.NewReader(printed).ReadString('\n')
	live.Check(t, err)
	words := strings.Fields(line)
	return cluster{kubernetes, "http://" + words[len(words)-1]}
}

// send makes one request, which must succeed. The body of a PATCH is a merge patch.
func (c cluster) send(method, path string, body fields) (http.Header, []byte, error) {
	var encoded io.Reader
	if body != nil {
		encoded = strings.NewReader(toJSON(body))
	}
	request, err := http.NewRequest(method, c.proxy+path, encoded)
	if err != nil {
		return nil, nil, err
	}
	request.Header.Set("Content-Type", "application/json")
	if method == http.MethodPatch {
		request.Header.Set("Content-Type", "application/merge-patch+json")
	}
	response, err := httpClient.Do(request)
	if err != nil {
		return nil, nil, err
	}
	defer response.Body.Close()
	answer, err := io.ReadAll(response.Body)
	if response.StatusCode == http.StatusNotFound {
		err = fmt.Errorf("%s %s: %w", method, path, errNotFound)
	} else if response.StatusCode >= 300 {
		err = fmt.Errorf("%s %s: %s: %s", method, path, response.Status, bytes.TrimSpace(answer))
	}
	return response.Header, answer, err
}

func (c cluster) write(method, path string, body fields) error {
	_, _, err := c.send(method, path, body)
	return err
}

func (c cluster) read(path string) (object live.Object, err error) {
	_, body, err := c.send(http.MethodGet, path, nil)
	if err == nil {
		err = json.Unmarshal(body, &object)
	}
	return object, err
}

func (c cluster) list(path, selector string) ([]live.Object, error) {
	list, err := c.read(path + "?labelSelector=" + url.QueryEscape(selector))
	return objectsAt(list, "items"), err
}

func (c cluster) stopAdmission(t *testing.T) (resume func()) {
	return c.stop(t, "confman-system", "deployments/confman-admission")
}

func (c cluster) stopOperator(t *testing.T) (resume func()) {
	return c.stop(t, "confman-system", "deployments/confman-operator")
}

// stopNodes pauses the ConfmanCluster, or the operator would start them again.
func (c cluster) stopNodes(t *testing.T) (resume func()) {
	const path = "/apis/confman.io/v1alpha1/namespaces/" + live.Home + "/confmanclusters/demo"
	pause := func(isPaused any) {
		live.Check(t, c.write(http.MethodPatch, path, fields{"spec": fields{"paused": isPaused}}))
	}
	pause(true)
	t.Cleanup(func() { pause(nil) })
	eventually(t, "the operator has seen the pause", func() error {
		object, err := c.read(path)
		return errors.Join(err, contains(toJSON(object.At("status", "conditions")), "Paused"))
	})
	start := c.stop(t, live.Home, "statefulsets/demo")
	return func() {
		start()
		pause(nil)
	}
}

// stop scales a part of Confman to zero until `resume` or the test's end. That test must not be parallel.
func (c cluster) stop(t *testing.T, namespace, workload string) (resume func()) {
	t.Helper()
	path := "/apis/apps/v1/namespaces/" + namespace + "/" + workload + "/scale"
	before, err := c.read(path)
	live.Check(t, err)
	scale := func(replicas int) {
		live.Check(t, c.write(http.MethodPatch, path, fields{"spec": fields{"replicas": replicas}}))
		eventually(t, fmt.Sprintf("%s has %d pods", workload, replicas), func() error {
			pods, err := c.list("/api/v1/namespaces/"+namespace+"/pods", textAt(before, "status", "selector"))
			return errors.Join(err, allReady(pods, replicas))
		})
	}
	resume = sync.OnceFunc(func() { scale(max(1, numberAt(before, "spec", "replicas"))) })
	t.Cleanup(resume)
	scale(0)
	return resume
}

// eventually checks once a second until nothing is wrong, and says every half minute what still is.
func eventually(t *testing.T, what string, check func() error) {
	t.Helper()
	within(t, patience, what, check)
}

func within(t *testing.T, limit time.Duration, what string, check func() error) {
	t.Helper()
	for try, end := 1, time.Now().Add(limit); ; try++ {
		switch err := check(); {
		case err == nil:
			return
		case time.Now().After(end):
			t.Fatalf("Gave up waiting until %s: %v", what, err)
		case try%30 == 0:
			t.Logf("Still waiting until %s: %v", what, err)
		}
		time.Sleep(time.Second)
	}
}

// consistently checks once a second that nothing goes wrong.
func consistently(t *testing.T, what string, duration time.Duration, check func() error) {
	t.Helper()
	for end := time.Now().Add(duration); time.Now().Before(end); time.Sleep(time.Second) {
		if err := check(); err != nil {
			t.Fatalf("Expected that %s: %v", what, err)
		}
	}
}

// ensure returns an error unless the claim holds.
func ensure(holds bool, format string, arguments ...any) error {
	if holds {
		return nil
	}
	return fmt.Errorf(format, arguments...)
}

func contains(text, part string) error {
	return ensure(strings.Contains(text, part), "%q is missing from: %s", part, text)
}
