// A real Gitea with private repositories, which pods reach over HTTPS with a private CA.
package live

import (
	"bytes"
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/json"
	"encoding/pem"
	"fmt"
	"io"
	"net"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"strings"
	"syscall"
	"testing"
	"time"

	"golang.org/x/sys/unix"
)

const (
	// Gitea's name inside Kubernetes. Flux and the test run outside, and use the loopback.
	giteaHost  = "gitea.default.svc"
	repository = "platform/config"
	repoAPI    = "repos/" + repository
	password   = "only-for-this-test"
	// Branches with this prefix are deleted when they are merged.
	topicPrefix = "change-"
	// Gitea does not run as root.
	nobody = 65534
)

const giteaSettings = `RUN_USER = nobody
[server]
PROTOCOL = https
HTTP_ADDR = 127.0.0.1
HTTP_PORT = %[2]s
ROOT_URL = https://` + giteaHost + `/
CERT_FILE = %[1]s/tls.crt
KEY_FILE = %[1]s/tls.key
DISABLE_SSH = true
[database]
DB_TYPE = sqlite3
SQLITE_JOURNAL_MODE = WAL
[security]
INSTALL_LOCK = true
PASSWORD_HASH_ALGO = pbkdf2_v1
[cron.update_checker]
ENABLED = false
`

// gitea is the server and one of its repositories.
type gitea struct {
	folder, address, caPem string
	client                 *http.Client
	server                 *exec.Cmd
	// repository is OWNER/NAME.
	repository string
	// clone is a working copy of the repository.
	clone        string
	repositoryID int
	userIDs      map[string]int
	// token is read-only, and belongs to the account `confman`.
	token    string
	branches int
}

// startGitea creates the repository, to which all `users` may write.
func startGitea(t *testing.T, kubernetes Kubernetes, users ...string) *gitea {
	t.Helper()
	// Not t.TempDir or the tool's own folder, which only root can enter.
	folder, err := os.MkdirTemp("", "gitea")
	Check(t, err)
	t.Cleanup(func() { _ = os.RemoveAll(folder) })
	g := &gitea{folder: folder, address: ReserveAddress(t), repository: repository, clone: t.TempDir(), userIDs: map[string]int{}}
	_, port, _ := net.SplitHostPort(g.address)
	g.issueCertificate(t)
	writeFile(t, filepath.Join(folder, "custom/conf/app.ini"), fmt.Sprintf(giteaSettings, folder, port))
	Output(t, exec.Command("cp", Output(t, exec.Command("../../build/tool", "--path", "gitea")), folder))
	Output(t, exec.Command("chown", "-R", fmt.Sprint(nobody), folder))
	g.start(t)
	g.expose(t, kubernetes)

	Output(t, g.command("admin", "user", "create", "--admin", "--username=platform", "--email=platform@example.com",
		"--password="+password, "--must-change-password=false"))
	created := g.call(t, "platform", "POST", "user/repos", Object{"name": "config", "private": true, "auto_init": true, "default_branch": "main"})
	g.repositoryID = int(created["id"].(float64))
	addUser := func(name, permission string) int {
		user := g.call(t, "platform", "POST", "admin/users", Object{"username": name, "email": name + "@example.com", "password": password, "must_change_password": false})
		g.call(t, "platform", "PUT", repoAPI+"/collaborators/"+name, Object{"permission": permission})
		return int(user["id"].(float64))
	}
	for _, name := range users {
		g.userIDs[name] = addUser(name, "write")
	}
	addUser("confman", "read")
	g.token = g.call(t, "confman", "POST", "users/confman/tokens", Object{"name": "confman", "scopes": []string{"read:repository", "read:issue", "read:organization"}})["sha1"].(string)

	t.Setenv("GIT_SSL_CAINFO", filepath.Join(folder, "ca.crt"))
	Git(t, g.clone, "clone", "--quiet", g.remote("ada"), ".")
	return g
}

// addTeam creates a team that has `permission` in every repository of the organization. It returns the path of the team's
// members in the API.
func (g *gitea) addTeam(t *testing.T, organization, name, permission string, members ...string) string {
	t.Helper()
	team := g.call(t, "platform", "POST", "orgs/"+organization+"/teams", Object{"name": name, "permission": permission,
		"includes_all_repositories": true, "units_map": Object{"repo.code": permission, "repo.pulls": permission, "repo.issues": permission}})
	path := fmt.Sprint("teams/", team["id"], "/members/")
	for _, member := range members {
		g.call(t, "platform", "PUT", path+member, nil)
	}
	return path
}

// addRepository returns the same server with a new repository and its own working copy.
func (g *gitea) addRepository(t *testing.T, organization, name string) *gitea {
	t.Helper()
	created := g.call(t, "platform", "POST", "orgs/"+organization+"/repos", Object{"name": name, "private": true, "auto_init": true, "default_branch": "main"})
	added := *g
	added.repository, added.repositoryID, added.clone = organization+"/"+name, int(created["id"].(float64)), t.TempDir()
	Git(t, added.clone, "clone", "--quiet", added.remote("ada"), ".")
	return &added
}

func (g *gitea) api() string { return "repos/" + g.repository }

func (g *gitea) command(arguments ...string) *exec.Cmd {
	command := exec.Command(filepath.Join(g.folder, "gitea"), arguments...)
	command.Dir = g.folder
	command.Env = []string{"PATH=/usr/local/bin:/usr/bin:/bin", "USER=nobody", "HOME=" + g.folder}
	command.SysProcAttr = &syscall.SysProcAttr{Credential: &syscall.Credential{Uid: nobody, Gid: nobody}}
	return command
}

func (g *gitea) start(t *testing.T) {
	t.Helper()
	g.server = g.command("web")
	Start(t, g.server)
	Eventually(t, "Gitea starts", func() error {
		answer, err := g.client.Get("https://" + g.address + "/api/healthz")
		if err != nil {
			return err
		}
		return answer.Body.Close()
	})
}

func (g *gitea) issueCertificate(t *testing.T) {
	t.Helper()
	write := func(name, kind string, der []byte) string {
		text := string(pem.EncodeToMemory(&pem.Block{Type: kind, Bytes: der}))
		writeFile(t, filepath.Join(g.folder, name), text)
		return text
	}
	caKey, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	Check(t, err)
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	Check(t, err)
	from, until := time.Now().Add(-time.Hour), time.Now().Add(24*time.Hour)
	ca := &x509.Certificate{Subject: pkix.Name{CommonName: "Example CA"}, NotBefore: from, NotAfter: until,
		IsCA: true, BasicConstraintsValid: true, KeyUsage: x509.KeyUsageCertSign}
	server := &x509.Certificate{Subject: pkix.Name{CommonName: giteaHost}, NotBefore: from, NotAfter: until,
		DNSNames: []string{giteaHost}, IPAddresses: []net.IP{net.IPv4(127, 0, 0, 1)}}
	der, err := x509.CreateCertificate(rand.Reader, ca, ca, caKey.Public(), caKey)
	Check(t, err)
	g.caPem = write("ca.crt", "CERTIFICATE", der)
	der, err = x509.CreateCertificate(rand.Reader, server, ca, key.Public(), caKey)
	Check(t, err)
	write("tls.crt", "CERTIFICATE", der)
	der, err = x509.MarshalPKCS8PrivateKey(key)
	Check(t, err)
	write("tls.key", "PRIVATE KEY", der)
	roots := x509.NewCertPool()
	roots.AppendCertsFromPEM([]byte(g.caPem))
	g.client = &http.Client{Transport: &http.Transport{TLSClientConfig: &tls.Config{RootCAs: roots}}}
}

// expose makes Gitea a Service. No route leads out of the local cluster's network, so the test listens in there and
// forwards the connections.
func (g *gitea) expose(t *testing.T, kubernetes Kubernetes) {
	t.Helper()
	record, err := os.ReadFile(filepath.Join(filepath.Dir(kubernetes.Kubeconfig), "processes/cage.json"))
	Check(t, err)
	var cage struct{ ID int }
	Check(t, json.Unmarshal(record, &cage))
	network, err := os.Open(fmt.Sprintf("/proc/%d/ns/net", cage.ID))
	Check(t, err)
	defer network.Close()
	node := Output(t, kubernetes.Kubectl("admin", "get", "nodes", "-o", `jsonpath={..addresses[?(@.type=="InternalIP")].address}`))
	var listener net.Listener
	done := make(chan error)
	go func() {
		// Never unlocked, so the thread ends with this goroutine and nothing else runs in that network.
		runtime.LockOSThread()
		err := unix.Setns(int(network.Fd()), unix.CLONE_NEWNET)
		if err == nil {
			listener, err = net.Listen("tcp", node+":0")
		}
		done <- err
	}()
	Check(t, <-done)
	t.Cleanup(func() { _ = listener.Close() })
	go func() {
		for pod, err := listener.Accept(); err == nil; pod, err = listener.Accept() {
			go g.forward(pod)
		}
	}()
	kubernetes.Apply(t, fmt.Sprintf(`
apiVersion: v1
kind: Service
metadata: {name: gitea, namespace: default}
spec:
  ports: [{port: 443}]
---
apiVersion: discovery.k8s.io/v1
kind: EndpointSlice
metadata: {name: gitea, namespace: default, labels: {kubernetes.io/service-name: gitea}}
addressType: IPv4
endpoints: [{addresses: [%s]}]
ports: [{name: "", port: %d}]
`, node, listener.Addr().(*net.TCPAddr).Port))
}

func (g *gitea) forward(pod net.Conn) {
	defer pod.Close()
	server, err := net.Dial("tcp", g.address)
	if err != nil {
		return
	}
	go func() {
		defer server.Close()
		_, _ = io.Copy(server, pod)
	}()
	_, _ = io.Copy(pod, server)
}

func (g *gitea) try(user, method, path string, body Object) (Object, error) {
	encoded, err := json.Marshal(body)
	if err != nil {
		return nil, err
	}
	request, err := http.NewRequest(method, "https://"+g.address+"/api/v1/"+path, bytes.NewReader(encoded))
	if err != nil {
		return nil, err
	}
	request.SetBasicAuth(user, password)
	request.Header.Set("Content-Type", "application/json")
	answer, err := g.client.Do(request)
	if err != nil {
		return nil, err
	}
	defer answer.Body.Close()
	var object Object
	if err := json.NewDecoder(answer.Body).Decode(&object); err != nil && err != io.EOF || answer.StatusCode >= 300 {
		return nil, fmt.Errorf("%s %s: %s: %v %v", method, path, answer.Status, object, err)
	}
	return object, nil
}

func (g *gitea) call(t *testing.T, user, method, path string, body Object) Object {
	t.Helper()
	object, err := g.try(user, method, path, body)
	Check(t, err)
	return object
}

func (g *gitea) remote(user string) string {
	return fmt.Sprintf("https://%s:%s@%s/%s.git", user, password, g.address, g.repository)
}

// checkOutMain moves the working copy to the tip of main, and returns that commit.
func (g *gitea) checkOutMain(t *testing.T) string {
	t.Helper()
	return g.checkOut(t, "main")
}

func (g *gitea) checkOut(t *testing.T, branch string) string {
	t.Helper()
	Git(t, g.clone, "fetch", "--quiet", "origin", branch)
	Git(t, g.clone, "checkout", "--quiet", "--detach", "FETCH_HEAD")
	return Git(t, g.clone, "rev-parse", "HEAD")
}

// commit commits the working copy. Every commit names ada, whoever pushes it.
func (g *gitea) commit(t *testing.T) {
	t.Helper()
	g.commitAs(t, "ada")
}

func (g *gitea) commitAs(t *testing.T, user string) {
	t.Helper()
	Git(t, g.clone, "add", "--all")
	Git(t, g.clone, "-c", "user.name="+user, "-c", "user.email="+user+"@example.com", "commit", "--quiet", "--message=Change the configuration")
}

func (g *gitea) push(t *testing.T, user, branch string) {
	t.Helper()
	Git(t, g.clone, "push", "--quiet", g.remote(user), "HEAD:refs/heads/"+branch)
}

type pullRequest struct {
	gitea        *gitea
	number       int
	branch, head string
}

// open has ada push the commits of the working copy to a new branch, and open a pull request.
func (g *gitea) open(t *testing.T) *pullRequest {
	t.Helper()
	return g.openAs(t, "ada", "main")
}

func (g *gitea) openAs(t *testing.T, user, base string) *pullRequest {
	t.Helper()
	g.branches++
	branch := fmt.Sprint(topicPrefix, g.branches)
	g.push(t, user, branch)
	return g.openFrom(t, user, branch, base)
}

// openFrom opens a pull request from a branch that exists.
func (g *gitea) openFrom(t *testing.T, user, branch, base string) *pullRequest {
	t.Helper()
	opened := g.call(t, user, "POST", g.api()+"/pulls", Object{"base": base, "head": branch, "title": branch})
	return &pullRequest{g, int(opened["number"].(float64)), branch, fmt.Sprint(opened.At("head", "sha"))}
}

func (p *pullRequest) api() string { return fmt.Sprint(p.gitea.api(), "/pulls/", p.number) }

// name is what messages call it.
func (p *pullRequest) name() string { return fmt.Sprint("pull request ", p.number) }

func (p *pullRequest) url() string {
	return fmt.Sprintf("https://%s/%s/pulls/%d", giteaHost, p.gitea.repository, p.number)
}

// push adds the commits of the working copy. Gitea updates the pull request in the background.
func (p *pullRequest) push(t *testing.T, user string) {
	t.Helper()
	p.gitea.push(t, user, p.branch)
	p.awaitHead(t, Git(t, p.gitea.clone, "rev-parse", "HEAD"))
}

// update presses "Update branch", whose `style` is merge or rebase.
func (p *pullRequest) update(t *testing.T, user, style string) {
	t.Helper()
	p.gitea.call(t, user, "POST", p.api()+"/update?style="+style, nil)
	p.awaitHead(t, p.gitea.checkOut(t, p.branch))
}

func (p *pullRequest) awaitHead(t *testing.T, commit string) {
	t.Helper()
	p.head = commit
	Eventually(t, "the pull request shows the push", func() error {
		return contains(Git(t, p.gitea.clone, "ls-remote", "origin", fmt.Sprintf("refs/pull/%d/head", p.number)), p.head)
	})
}

// approve returns the review's path in the API.
func (p *pullRequest) approve(t *testing.T, user string) string {
	t.Helper()
	review := p.gitea.call(t, user, "POST", p.api()+"/reviews", Object{"event": "APPROVED"})
	return fmt.Sprint(p.api(), "/reviews/", review["id"])
}

func (p *pullRequest) merge(t *testing.T, style string) {
	t.Helper()
	p.mergeAs(t, "ada", style)
}

// mergeAs retries, because Gitea refuses while it checks for conflicts.
func (p *pullRequest) mergeAs(t *testing.T, user, style string) {
	t.Helper()
	isTopic := strings.HasPrefix(p.branch, topicPrefix)
	Eventually(t, "merge "+p.url(), func() error {
		_, err := p.gitea.try(user, "POST", p.api()+"/merge", Object{"Do": style, "delete_branch_after_merge": isTopic})
		return err
	})
}

func writeFile(t *testing.T, path, content string) {
	t.Helper()
	Check(t, os.MkdirAll(filepath.Dir(path), 0o755))
	Check(t, os.WriteFile(path, []byte(content), 0o644))
}

func contains(text any, parts ...string) error {
	for _, part := range parts {
		if !strings.Contains(fmt.Sprint(text), part) {
			return fmt.Errorf("%q is missing from %v", part, text)
		}
	}
	return nil
}
