// Makes images of the programs that e2e/build/tool installs.

package cases

import (
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"sync"
	"testing"

	"confman.io/e2e/pods/live"
)

var (
	// A line of ldd: a library's name and path, or only the path of the loader.
	linkedFile   = regexp.MustCompile(`(?m)^\s*(?:(\S+) => )?(/\S+) \(0x`)
	loadedImages = map[string]bool{}
	loading      sync.Mutex
)

func tool(t *testing.T, name string) string {
	t.Helper()
	return live.Output(t, exec.Command("../../build/tool", "--path", name))
}

// loadImage loads localhost/NAME with the tags 1 and 2. It has that tool, a shell and `others` in its root directory.
func (c cluster) loadImage(t *testing.T, name string, others ...string) {
	t.Helper()
	c.loadPrograms(t, name, append(others, tool(t, name), "/bin/sh")...)
}

// build compiles the Go program in the folder or file `name`, and returns its path.
func build(t *testing.T, name string) string {
	t.Helper()
	program := filepath.Join(t.TempDir(), strings.TrimSuffix(filepath.Base(name), ".go"))
	live.Output(t, exec.Command("../../build/go", "build", "-ldflags=-s -w", "-o", program, "./"+name))
	return program
}

func (c cluster) loadPrograms(t *testing.T, name string, programs ...string) {
	t.Helper()
	loading.Lock()
	defer loading.Unlock()
	if loadedImages[name] {
		return
	}
	root := t.TempDir()
	add := func(source, target string) {
		target = filepath.Join(root, target)
		live.Check(t, os.MkdirAll(filepath.Dir(target), 0o755))
		if err := os.Symlink(source, target); !os.IsExist(err) {
			live.Check(t, err)
		}
	}
	for _, program := range programs {
		add(program, filepath.Base(program))
		// ldd fails for a static program, which needs nothing more.
		linked, _ := exec.Command("ldd", program).Output()
		for _, match := range linkedFile.FindAllStringSubmatch(string(linked), -1) {
			if library, path := match[1], match[2]; library == "" {
				add(path, path)
			} else {
				add(path, "lib/"+library)
			}
		}
	}
	archive := filepath.Join(t.TempDir(), "image.tar")
	clusterName := filepath.Base(filepath.Dir(c.Kubeconfig))
	for _, tag := range []string{"1", "2"} {
		live.Output(t, exec.Command("../../kube/image", "directory", "localhost/"+name+":"+tag, root, archive))
		live.Output(t, exec.Command("../../kube/cluster", "load", "--name", clusterName, archive))
	}
	loadedImages[name] = true
}
