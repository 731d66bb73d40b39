// Command redis-gateway runs beside Redis, because the API server's proxy to a pod speaks only HTTP. A request for /GET/key
// sends that command, and returns the last line of the reply. A request for / returns the setting that the tests change.
package main

import (
	"cmp"
	"fmt"
	"io"
	"log"
	"net"
	"net/http"
	"strings"
)

func main() {
	log.Fatal(http.ListenAndServe(":8080", http.HandlerFunc(func(response http.ResponseWriter, request *http.Request) {
		reply, err := send(cmp.Or(strings.ReplaceAll(request.URL.Path[1:], "/", " "), "CONFIG GET dbfilename"))
		if err != nil {
			http.Error(response, err.Error(), http.StatusBadGateway)
			return
		}
		fmt.Fprint(response, reply[strings.LastIndex(reply, "\n")+1:])
	})))
}

func send(command string) (string, error) {
	redis, err := net.Dial("tcp", "127.0.0.1:6379")
	if err != nil {
		return "", err
	}
	defer redis.Close()
	if _, err := fmt.Fprintf(redis, "%s\r\nQUIT\r\n", command); err != nil {
		return "", err
	}
	replies, err := io.ReadAll(redis)
	return strings.TrimSuffix(string(replies), "\r\n+OK\r\n"), err
}
