// Installs the programs of a cluster from conda-forge or builds them from their Go modules, each again only when its sources changed.

package main

import (
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"time"
)

// built is one program that is made from sources of this folder.
type built struct {
	name string
	// The Go package and the folder of its module, both below e2e/kube.
	module  string
	target  string
	sources []string
	// Other names under which the program is called.
	links []string
	// Which versions it is made of, where that is not the module's go.mod. Such a program has a folder of its own, and is built
	// only when it is named.
	versions string
	// The conda-forge packages that replace the build where micromamba can install them.
	packages []string
	// Only the node level needs it.
	forPods bool
}

// kubernetes are the names under which one program is all of Kubernetes.
var kubernetes = []string{
	"kube-apiserver", "kube-controller-manager", "kube-scheduler", "kubectl", "kubelet", "kube-proxy",
}

var targets = []built{
	{name: "etcd", module: ".", target: "./etcd", sources: []string{"etcd", "go.mod", "go.sum"}},
	{
		name: "kube", module: ".", target: ".", sources: []string{"main.go", "go.mod", "go.sum"}, links: kubernetes,
		packages: []string{"kubernetes-server=1.34.3", "kubernetes-node=1.34.3", "kubernetes-client=1.34.3"},
	},
	{
		name: "newest", module: ".", target: ".", sources: []string{"main.go", "newest.mod", "newest.sum"}, links: kubernetes,
		versions: "newest.mod",
	},
	{name: "coredns", module: "dns", target: ".", sources: []string{"dns"}, packages: []string{"coredns=1.8.4"}, forPods: true},
	{name: "pause", module: ".", target: "./pause", sources: []string{"pause", "go.mod"}, forPods: true},
}

// buildWords builds the named program only, or all of them.
func buildWords(_ options, words []string) error {
	if len(words) == 0 {
		return build(true)
	}
	for _, target := range targets {
		if target.name == words[0] {
			return target.make()
		}
	}
	return fmt.Errorf("there is no program %q to build", words[0])
}

// build makes what is missing or changed; `whole` adds what only the node level needs.
func build(whole bool) error {
	begun := time.Now()
	if whole {
		if err := installPackages(); err != nil {
			return err
		}
	}
	for _, target := range targets {
		if !whole && target.forPods || target.versions != "" {
			continue
		}
		if err := target.make(); err != nil {
			return fmt.Errorf("build %s: %w", target.name, err)
		}
	}
	fmt.Printf("    programs are in %s after %.1f s\n", binFolder(), time.Since(begun).Seconds())
	return nil
}

func (b built) make() error {
	sources := os.Getenv("CONFMAN_KUBE_SOURCES")
	hash, err := b.hash(sources)
	if err != nil {
		return err
	}
	if b.isCurrent(hash) {
		return nil
	}
	if err := os.MkdirAll(b.folder(), 0o755); err != nil {
		return err
	}
	held, err := lock(".build-" + b.name)
	if err != nil {
		return err
	}
	defer held.Close()
	if b.isCurrent(hash) {
		return nil
	}
	if !b.install(held) {
		if err := b.compile(sources, held); err != nil {
			return err
		}
	}
	return writeWhole(b.hashFile(), []byte(hash), 0o644)
}

// install reports whether the program could be taken from conda-forge.
func (b built) install(held *os.File) bool {
	if _, err := exec.LookPath("micromamba"); err != nil || len(b.packages) == 0 {
		return false
	}
	fmt.Printf("    installing %s\n", strings.Join(b.packages, " "))
	// Relative, because the node level mounts this directory at another path.
	prefix := filepath.Join("packages", b.name)
	arguments := []string{"create", "--quiet", "--yes", "--override-channels", "--channel", "conda-forge", "--prefix", filepath.Join(b.folder(), prefix)}
	command := exec.Command("micromamba", append(arguments, b.packages...)...)
	command.ExtraFiles = []*os.File{held}
	output, err := command.CombinedOutput()
	for _, name := range b.commands() {
		if err == nil {
			err = b.link(name, filepath.Join(prefix, "bin", name))
		}
	}
	if err != nil {
		fmt.Printf("%s    installation failed, falling back to the sources: %v\n", output, err)
	}
	return err == nil
}

func (b built) compile(sources string, held *os.File) error {
	fmt.Printf("    building %s, once\n", b.name)
	versions := "go.mod"
	if b.versions != "" {
		versions = b.versions
	}
	flags := "-s -w"
	if len(b.links) > 0 {
		version, err := kubernetesVersion(filepath.Join(sources, versions))
		if err != nil {
			return err
		}
		const at = "k8s.io/component-base/version"
		major, minor, _ := strings.Cut(version, ".")
		minor, _, _ = strings.Cut(minor, ".")
		flags += fmt.Sprintf(" -X %s.gitVersion=v%s -X %s.gitMajor=%s -X %s.gitMinor=%s", at, version, at, major, at, minor)
	}
	// A running cluster keeps the program that it started with: the new one gets the name only when it is whole.
	fresh := filepath.Join(b.folder(), "."+b.name+".new")
	command := exec.Command(filepath.Join(sources, "../build/go"), "build", "-modfile", versions, "-ldflags", flags, "-o", fresh, b.target)
	command.Dir = filepath.Join(sources, b.module)
	command.Stdout, command.Stderr = os.Stdout, os.Stderr
	// The compiler goes on when this call is killed. Until then nobody else may write the same file.
	command.ExtraFiles = []*os.File{held}
	if err := command.Run(); err != nil {
		return err
	}
	if err := os.Rename(fresh, filepath.Join(b.folder(), b.name)); err != nil {
		return err
	}
	for _, link := range b.links {
		if err := b.link(link, b.name); err != nil {
			return err
		}
	}
	return nil
}

func (b built) link(name, target string) error {
	if _, err := os.Stat(filepath.Join(b.folder(), target)); err != nil {
		return err
	}
	path := filepath.Join(b.folder(), name)
	if err := os.Remove(path); err != nil && !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	return os.Symlink(target, path)
}

// commands are the names by which the program is run.
func (b built) commands() []string {
	if len(b.links) > 0 {
		return b.links
	}
	return []string{b.name}
}

func (b built) folder() string {
	if b.versions != "" {
		return filepath.Join(binFolder(), b.name)
	}
	return binFolder()
}

func (b built) hashFile() string { return filepath.Join(b.folder(), b.name+".sources") }

func (b built) isCurrent(hash string) bool {
	recorded, err := os.ReadFile(b.hashFile())
	if err != nil || string(recorded) != hash {
		return false
	}
	for _, name := range b.commands() {
		if _, err := os.Stat(filepath.Join(b.folder(), name)); err != nil {
			return false
		}
	}
	return true
}

// hash covers the sources that make the program what it is.
func (b built) hash(sources string) (string, error) {
	sum := sha256.New()
	fmt.Fprintln(sum, b.packages)
	for _, source := range b.sources {
		err := filepath.WalkDir(filepath.Join(sources, source), func(path string, entry fs.DirEntry, err error) error {
			if err != nil || entry.IsDir() {
				return err
			}
			content, err := os.ReadFile(path)
			fmt.Fprintf(sum, "%s %d\n", filepath.Base(path), len(content))
			sum.Write(content)
			return err
		})
		if err != nil {
			return "", err
		}
	}
	return hex.EncodeToString(sum.Sum(nil)), nil
}

var requiredVersion = regexp.MustCompile(`(?m)^\s*k8s\.io/kubernetes v(\S+)$`)

func kubernetesVersion(module string) (string, error) {
	text, err := os.ReadFile(module)
	if err != nil {
		return "", err
	}
	found := requiredVersion.FindSubmatch(text)
	if found == nil {
		return "", fmt.Errorf("%s does not name the version of k8s.io/kubernetes", module)
	}
	return string(found[1]), nil
}
