package webhook

import (
	"bytes"
	"crypto/hmac"
	"crypto/sha256"
	"encoding/base64"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/redoubtdb/redoubt/jobs/changes"
)

var keys = [][]byte{bytes.Repeat([]byte("n"), 32), bytes.Repeat([]byte("o"), 24)}

var secrets = "whsec_" + base64.StdEncoding.EncodeToString(keys[0]) + "\r\n" + base64.StdEncoding.EncodeToString(keys[1])

func TestSignedAndRepeatedUntilTaken(t *testing.T) {
	var mu sync.Mutex
	var got []string
	ids := map[string]int{}
	answers := []int{0, 500, 302, 413, 200, 413, 204, 410}
	srv := httptest.NewTLSServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		mu.Lock()
		defer mu.Unlock()
		body, _ := io.ReadAll(r.Body)
		id := r.Header.Get("webhook-id")
		for _, key := range keys {
			mac := hmac.New(sha256.New, key)
			fmt.Fprintf(mac, "%s.%s.%s", id, r.Header.Get("webhook-timestamp"), body)
			if !strings.Contains(r.Header.Get("webhook-signature"), "v1,"+base64.StdEncoding.EncodeToString(mac.Sum(nil))) {
				t.Errorf("%s %s is not signed: %v", r.Method, r.URL, r.Header)
			}
		}
		var m struct {
			Data struct{ Changes []struct{ Seq int } }
		}
		if err := json.Unmarshal(body, &m); err != nil {
			t.Error(err)
		}
		if ids[id] == 0 {
			ids[id] = len(ids) + 1
		}
		got = append(got, fmt.Sprintf("%d%v", ids[id], m.Data.Changes))
		status := answers[min(len(got), len(answers))-1]
		if status == 0 {
			panic(http.ErrAbortHandler)
		}
		w.Header().Set("Location", "/elsewhere")
		w.WriteHeader(status)
	}))
	defer srv.Close()
	var logged bytes.Buffer
	s, err := New(Config{URL: srv.URL + "/hunter2", Secrets: secrets, Logger: slog.New(slog.NewTextHandler(&logged, nil))})
	if err != nil {
		t.Fatal(err)
	}
	s.client.Transport = srv.Client().Transport
	if err := errors.Join(s.Send(t.Context(), changes.Batch{}), s.Send(t.Context(), changes.Batch{Changes: []changes.Change{{Seq: 7}, {Seq: 8}}})); err != nil {
		t.Fatal(err)
	}
	err = s.Send(t.Context(), changes.Batch{Changes: []changes.Change{{Seq: 9}}})
	if said := fmt.Sprint(err, &logged); err == nil || strings.Contains(said, "hunter2") || !strings.Contains(said, "302 Found") {
		t.Error(said)
	}
	mu.Lock()
	defer mu.Unlock()
	if want := strings.Repeat("1[{7} {8}] ", 4) + "2[{7}] 3[{8}] 3[{8}] 4[{9}]"; strings.Join(got, " ") != want {
		t.Errorf("%v, want %s", got, want)
	}
}

func TestRefusals(t *testing.T) {
	for _, c := range []Config{
		{URL: "https://127.0.0.1"}, {URL: "https://127.0.0.1", Secrets: "hunter2A"}, {URL: "https://127.0.0.1", Secrets: secrets + " hunter2!"},
		{URL: "http://hook.invalid/hunter2", Secrets: secrets}, {URL: "https:///hunter2", Secrets: secrets}, {URL: "https://u:hunter2", Secrets: secrets},
	} {
		if _, err := New(c); !errors.Is(err, changes.ErrOptions) || strings.Contains(err.Error(), "hunter2") {
			t.Errorf("%+v: %v", c, err)
		}
	}
}

func TestRetryAfter(t *testing.T) {
	now := time.Unix(1e9, 0).UTC()
	for header, want := range map[string]time.Duration{
		"": 0, "-1": 0, "7": 7 * time.Second, "999999999": maxRetryAfter, now.Add(time.Minute).Format(http.TimeFormat): time.Minute,
	} {
		if got := retryAfter(header, now); got != want {
			t.Errorf("%q: %v", header, got)
		}
	}
}
