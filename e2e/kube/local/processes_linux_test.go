package main

import (
	"fmt"
	"os"
	"runtime"
	"strings"
	"syscall"
	"testing"
	"time"
)

// A component starts as a copy of the running binary, which here is the test binary.
func TestMain(m *testing.M) {
	if os.Getenv(clusterVariable) == "" {
		m.Run()
		return
	}
	if os.Args[1] == "exit-main-thread" {
		syscall.Syscall(syscall.SYS_EXIT, 0, 0, 0)
	}
	// On a busy machine, Go moves a goroutine to another thread unless it is locked to its own.
	for attempt := 0; attempt < 100 && syscall.Gettid() == os.Getpid(); attempt++ {
		go func() {
			runtime.LockOSThread()
			select {}
		}()
		runtime.Gosched()
	}
	main()
}

// start returns once the component's /proc/PID/stat contains the text. It fails the test if it is ever reported dead.
func start(t *testing.T, wanted component, text string) process {
	c := &cluster{folder: t.TempDir()}
	if err := c.ensure(wanted); err != nil {
		t.Fatal(err)
	}
	started := c.recorded()[wanted.name]
	t.Cleanup(func() { syscall.Kill(started.ID, syscall.SIGKILL) })
	for {
		stat, _ := os.ReadFile(fmt.Sprintf("/proc/%d/stat", started.ID))
		if !started.alive() {
			t.Fatalf("reported dead; its log: %q", tail(c.logFile(wanted.name), 5))
		}
		if strings.Contains(string(stat), text) {
			return started
		}
	}
}

func TestStartingComponentIsNeverReportedDead(t *testing.T) {
	for range 30 {
		start(t, component{name: "sleep", program: "sleep", arguments: []string{"300"}}, "(sleep)")
	}
}

func TestComponentIsAliveUntilItsLastThreadExits(t *testing.T) {
	started := start(t, component{name: "threads", program: os.Args[0], arguments: []string{"exit-main-thread"}}, ") Z ")
	if err := syscall.Kill(started.ID, syscall.SIGKILL); err != nil {
		t.Fatal(err)
	}
	for deadline := time.Now().Add(time.Minute); started.alive(); time.Sleep(time.Millisecond) {
		if time.Now().After(deadline) {
			t.Fatal("still reported alive after SIGKILL")
		}
	}
}
