// Submits a record and prints the node's final answer. Act only if its "act" is YES. It checks no proof.
// Usage: PQ_TOKEN=… go run propose.go [URL]

//go:build go1.27

package main

import (
	"encoding/json"
	"fmt"
	"io"
	"log"
	"net/http"
	"os"
	"strings"
	"time"
)

// With a key, the record is approved at most once, however often it is sent.
const call = `{"record": {"kind": "order", "key": "shop/order-17", "data": {"amount": 50, "origin": "wikipedia.org"}}, "wait": "10s"}`
const maxTries = 30

var client = http.Client{Timeout: 20 * time.Second}

func post(url string) (status int, body []byte, err error) {
	request, err := http.NewRequest("POST", url+"/pq.v1.Decisions/Propose", strings.NewReader(call))
	if err != nil {
		log.Fatal(err)
	}
	request.Header.Set("Content-Type", "application/json")
	if token := os.Getenv("PQ_TOKEN"); token != "" {
		request.Header.Set("Authorization", "Bearer "+token)
	}
	response, err := client.Do(request)
	if err != nil {
		return 0, nil, err
	}
	defer response.Body.Close()
	body, err = io.ReadAll(response.Body)
	return response.StatusCode, body, err
}

func main() {
	url := "http://localhost:8101"
	if len(os.Args) > 1 {
		url = os.Args[1]
	}
	for range maxTries {
		var answer struct{ State, Reason, CopyOf string }
		status, body, err := post(url)
		switch {
		case err != nil:
			log.Print(err)
		case status == http.StatusTooManyRequests || status >= 500:
			log.Printf("HTTP %d: %s", status, body)
		case status != http.StatusOK || json.Unmarshal(body, &answer) != nil:
			log.Fatalf("HTTP %d: %s", status, body)
		case answer.State == "FINAL" && answer.Reason != "TIMEOUT" && answer.Reason != "EPOCH" && answer.CopyOf == "":
			fmt.Printf("%s\n", body)
			return
		}
		time.Sleep(time.Second)
	}
	log.Fatal("There is no decision yet. This is not a refusal: send the record again later.")
}
