// The application of the rollout cases that read with Consul's Go client. Its setting MODE selects how it fails:
//
//	exit-after SECONDS  exits once this pod has had the mode for that long
//	errors              fails every second request that /metrics counts
//	anything else       healthy
//
// It logs "TIME mode VALUE" for each new value, "TIME exit" before a crash, and "TIME stop" before a requested exit.
// The setting SWITCH is only logged, as "TIME switch VALUE". Without -folder, both come from the environment.
// The kubelet keeps the logs of only two containers, so each container first repeats the lines of the earlier ones.
package main

import (
	"cmp"
	"errors"
	"flag"
	"fmt"
	"io"
	"io/fs"
	"log"
	"net/http"
	"os"
	"os/signal"
	"path"
	"strings"
	"sync"
	"syscall"
	"time"

	"github.com/hashicorp/consul/api"
)

const (
	// The interval of the simulated requests, and of retries.
	tick = 500 * time.Millisecond
	// How long a deleted pod keeps running, so that a successor that is chosen too early overlaps with it.
	drain = 8 * time.Second
	// What is logged when SWITCH disappears.
	unset = "unset"
)

type settings struct{ mode, killSwitch string }

type application struct {
	sync.Mutex
	journal          io.Writer
	mode, killSwitch string
	since            time.Time
	requests, errors int
}

func main() {
	workload := flag.String("workload", "", "the `name` in the label workload of the metrics")
	folder := flag.String("folder", "", "the Consul `folder` that has MODE")
	journal := flag.String("journal", "/scratch/journal", "a `file` that survives restarts of the container")
	listen := flag.String("listen", ":8080", "the `address` of /mode and /metrics")
	flag.Parse()

	app, err := resume(*journal)
	if err != nil {
		log.Fatal(err)
	}
	pod, err := os.Hostname()
	if err != nil {
		log.Fatal(err)
	}
	go app.serve(*listen, fmt.Sprintf("{workload=%q,pod=%q}", *workload, pod))
	updates := make(chan settings, 1)
	if config := consulConfig(); config != nil && *folder != "" {
		client, err := api.NewClient(config)
		if err != nil {
			log.Fatal(err)
		}
		go watch(client.KV(), *folder, updates)
	} else {
		updates <- settings{os.Getenv("MODE"), os.Getenv("SWITCH")}
	}
	app.run(updates)
}

// consulConfig prefers the variables of `onboard --reader` to Consul's own. It returns nil if neither gives an address.
func consulConfig() *api.Config {
	config := api.DefaultConfig()
	if address := os.Getenv("CONFMAN_URL"); address != "" {
		config.Address = address
		config.TokenFile = os.Getenv("CONFMAN_TOKEN_FILE")
		config.TLSConfig.CAFile = os.Getenv("CONFMAN_CA_FILE")
	} else if os.Getenv(api.HTTPAddrEnvName) == "" {
		return nil
	}
	return config
}

// resume prints the journal, and restores the last settings and the age of the mode from it.
func resume(file string) (*application, error) {
	earlier, err := os.ReadFile(file)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return nil, err
	}
	journal, err := os.OpenFile(file, os.O_APPEND|os.O_CREATE|os.O_WRONLY, 0o600)
	if err != nil {
		return nil, err
	}
	app := &application{journal: io.MultiWriter(journal, os.Stdout), killSwitch: unset}
	for line := range strings.Lines(string(earlier)) {
		fmt.Print(line)
		if _, value, found := strings.Cut(line, " switch "); found {
			app.killSwitch = strings.TrimSpace(value)
		}
		if stamp, mode, found := strings.Cut(strings.TrimSuffix(line, "\n"), " mode "); found {
			app.mode = mode
			if app.since, err = time.Parse(time.RFC3339Nano, stamp); err != nil {
				return nil, err
			}
		}
	}
	return app, nil
}

// watch sends the settings after each blocking query. When a query fails, the application keeps its last value.
func watch(kv *api.KV, folder string, updates chan<- settings) {
	for index := uint64(0); ; {
		pairs, meta, err := kv.List(folder, &api.QueryOptions{WaitIndex: index})
		if err != nil {
			log.Print(err)
			time.Sleep(tick)
			continue
		}
		index = meta.LastIndex
		values := map[string]string{}
		for _, pair := range pairs {
			values[path.Base(pair.Key)] = string(pair.Value)
		}
		if mode, found := values["MODE"]; found {
			updates <- settings{mode, values["SWITCH"]}
		}
	}
}

func (app *application) run(updates <-chan settings) {
	terminate := make(chan os.Signal, 1)
	signal.Notify(terminate, syscall.SIGTERM)
	// The work starts after the first read, so that a restarted container does not crash on the restored mode.
	var ticks, drained <-chan time.Time
	for {
		select {
		case update := <-updates:
			app.apply(update)
			if ticks == nil {
				ticks = time.Tick(tick)
			}
		case <-ticks:
			if drained == nil {
				app.work()
			}
		case <-terminate:
			drained = time.After(drain)
		case <-drained:
			app.record("stop")
			return
		}
	}
}

func (app *application) apply(update settings) {
	app.Lock()
	defer app.Unlock()
	if value := cmp.Or(update.killSwitch, unset); value != app.killSwitch {
		app.killSwitch = value
		app.record("switch " + value)
	}
	if update.mode != app.mode {
		app.mode, app.since = update.mode, time.Now()
		app.record("mode " + update.mode)
	}
}

func (app *application) work() {
	app.Lock()
	defer app.Unlock()
	var seconds float64
	if _, err := fmt.Sscanf(app.mode, "exit-after %g", &seconds); err == nil && time.Since(app.since).Seconds() >= seconds {
		app.record("exit")
		os.Exit(1)
	}
	app.requests += 2
	if app.mode == "errors" {
		app.errors++
	}
}

func (app *application) record(event string) {
	if _, err := fmt.Fprintln(app.journal, time.Now().UTC().Format(time.RFC3339Nano), event); err != nil {
		log.Fatal(err)
	}
}

// The application sets the label pod itself, because Prometheus finds it through DNS and knows only its address.
func (app *application) serve(address, labels string) {
	http.HandleFunc("GET /mode", func(response http.ResponseWriter, _ *http.Request) {
		app.Lock()
		defer app.Unlock()
		fmt.Fprint(response, app.mode)
	})
	http.HandleFunc("GET /metrics", func(response http.ResponseWriter, _ *http.Request) {
		app.Lock()
		defer app.Unlock()
		fmt.Fprintf(response, "# TYPE app_requests_total counter\napp_requests_total%s %d\n", labels, app.requests)
		fmt.Fprintf(response, "# TYPE app_errors_total counter\napp_errors_total%s %d\n", labels, app.errors)
	})
	log.Fatal(http.ListenAndServe(address, nil))
}
