package webhook

import (
	"context"
	"encoding/json"
	"io"
	"log"
	"net"
	"net/http"
	"net/http/httptest"
	"net/url"
	"strings"
	"syscall"
	"testing"
	"time"

	standardwebhooks "github.com/standard-webhooks/standard-webhooks/libraries/go"

	"github.com/redoubtdb/redoubt/control/wire"
	"github.com/redoubtdb/redoubt/internal/crypto/hooksign"
)

var secret = hooksign.NewSecret()

var sample = Message{
	ID: "m1", Type: Changes, Time: time.Unix(1800000000, 0).UTC(), Installation: "s3://bucket/prod", Server: "a", Health: wire.SeverityWarning, Dropped: 2,
	Changes: []Change{
		{Kind: Raised, Code: "MachineDown", Severity: wire.SeverityWarning, Machine: "c", Message: "voter c does not answer", Advice: "Start it.", Runbook: "r"},
		{Kind: Cleared, Code: "NoPrimary", Severity: wire.SeverityCritical, Cluster: "shop", Part: "shard 0", Message: "no primary"},
		{Kind: Event, Code: "Handover", Severity: Info, Resource: "clusters/shop", Message: "fail over"},
	},
}

// Receivers rely on this form.
func TestForm(t *testing.T) {
	const since = `"since":"0001-01-01T00:00:00Z"`
	text, _ := json.Marshal("Health of Redoubt at `s3://bucket/prod`: warning.\nWARNING MachineDown: `voter c does not answer`\n" +
		"CLEARED NoPrimary: `shop: no primary`\nINFO Handover: `clusters/shop: fail over`\nEarlier messages that were not delivered: 2. See `redoubt status` and `redoubt event ls`.")
	want := `{"text":` + string(text) + `,"id":"m1","type":"changes","time":"2027-01-15T08:00:00Z","installation":"s3://bucket/prod","server":"a","health":"warning","changes":[` +
		`{"kind":"raised","code":"MachineDown","severity":"warning","machine":"c",` + since + `,"message":"voter c does not answer","advice":"Start it.","runbook":"r"},` +
		`{"kind":"cleared","code":"NoPrimary","severity":"critical","cluster":"shop","part":"shard 0",` + since + `,"message":"no primary"},` +
		`{"kind":"event","code":"Handover","severity":"info","resource":"clusters/shop",` + since + `,"message":"fail over"}],"dropped":2}`

	bodies := make(chan string, 1)
	receiver := httptest.NewServer(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
		body, _ := io.ReadAll(r.Body)
		verifier, _ := standardwebhooks.NewWebhook(secret)
		if err := verifier.Verify(body, r.Header); err != nil || r.Header.Get("webhook-id") != sample.ID {
			t.Errorf("%v: %v", r.Header, err)
		}
		bodies <- r.Method + " " + r.Header.Get("Content-Type") + " " + string(body)
	}))
	defer receiver.Close()
	if failure := Send(t.Context(), receiver.URL, secret, sample); failure != nil {
		t.Fatal(failure)
	}
	if got := <-bodies; got != "POST application/json "+want {
		t.Errorf("got  %s\nwant %s", got, want)
	}
}

func TestUsersTextStaysText(t *testing.T) {
	for _, hostile := range []string{
		"<!channel> <@U123> <https://example.com|click>", "@everyone @here", "` *bold* [click](https://example.com) `", "&lt;!here&gt;",
		"one\nCRITICAL Forged: two", "one\r\u2028\u202etwo", `ends in \`, strings.Repeat("é", 5000),
	} {
		for _, c := range []Change{{Message: hostile}, {Cluster: hostile}, {Resource: hostile}} {
			text := Message{Type: Test, Installation: hostile, Server: hostile, Changes: []Change{c}}.Text()
			parts := strings.Split(text, "`")
			if len(parts) != 7 || strings.Count(text, "\n") != 1 || strings.ContainsAny(text, "<>@&\\\r\u2028\u202e") {
				t.Fatalf("%q has become %q", hostile, text)
			}
			if outside := parts[0] + parts[2] + parts[4] + parts[6]; outside != "Test from server . Health of Redoubt at : .\n : " {
				t.Errorf("%q has left its code: %q", hostile, outside)
			}
			if n := len([]rune(parts[5])); n > maxLineRunes {
				t.Errorf("a line has %d characters", n)
			}
		}
	}
}

func TestTextOfManyChanges(t *testing.T) {
	text := Message{Changes: make([]Change, maxLines+3)}.Text()
	if strings.Count(text, "\n") != maxLines+1 || !strings.Contains(text, "Further changes: 3.") {
		t.Error(text)
	}
}

func TestCheckStatus(t *testing.T) {
	for verdict, codes := range map[Verdict][]int{Refused: {301, 400, 403, 404, 410, 413}, Failed: {500, 507}, Unavailable: {408, 429, 502, 503, 504}} {
		for _, code := range codes {
			if got := checkStatus(code); got == nil || got.Verdict != verdict {
				t.Errorf("%d: got %v, want verdict %d", code, got, verdict)
			}
		}
	}
	if got := checkStatus(http.StatusNoContent); got != nil {
		t.Errorf("204: %v", got)
	}
}

func TestFailuresHideTheURL(t *testing.T) {
	handler := http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		switch r.URL.Path {
		case "/TOKEN/refuse":
			http.Error(w, "no hook at "+r.URL.Path, http.StatusNotFound)
		case "/TOKEN/redirect":
			http.Redirect(w, r, "/accept", http.StatusTemporaryRedirect)
		case "/TOKEN/abort":
			panic(http.ErrAbortHandler)
		}
	})
	plain, secure := httptest.NewServer(handler), httptest.NewUnstartedServer(handler)
	defer plain.Close()
	secure.Config.ErrorLog = log.New(io.Discard, "", 0)
	secure.StartTLS()
	defer secure.Close()

	for address, want := range map[string]string{
		plain.URL + "/TOKEN/refuse":                 "the receiver answered 404 Not Found",
		plain.URL + "/TOKEN/redirect":               "the receiver answered 307 Temporary Redirect, and redirects are not followed",
		plain.URL + "/TOKEN/abort":                  "the connection ended without an HTTP response, or a proxy refused it",
		plain.URL + "/TOKEN/%zz":                    "the URL is not valid",
		secure.URL + "/TOKEN":                       "the certificate is from a CA that this machine does not trust",
		"https://" + plain.Listener.Addr().String(): "the port does not serve HTTPS",
	} {
		if got := Send(t.Context(), address, secret, sample); got == nil || got.Reason != want {
			t.Errorf("%s: got %v, want %s", address, got, want)
		}
	}

	for want, cause := range map[string]error{
		"the host name cannot be resolved":                           &net.DNSError{Name: "TOKEN.example.com"},
		"the proxy cannot be used: the host name cannot be resolved": &net.OpError{Op: "proxyconnect", Err: &net.DNSError{}},
		"there was no answer within 10s":                             context.DeadlineExceeded,
		"connection refused":                                         &net.OpError{Op: "dial", Err: syscall.ECONNREFUSED},
	} {
		if got := describeError(&url.Error{URL: "https://TOKEN.example.com", Err: cause}); got != want {
			t.Errorf("got %s, want %s", got, want)
		}
	}
}

func TestCheckURL(t *testing.T) {
	for text, valid := range map[string]bool{
		"https://example.com/TOKEN?a=b": true, "http://user:TOKEN@[fd00::1]:8080": true,
		"example.com/TOKEN": false, "ftp://example.com/TOKEN": false, "https:///TOKEN": false, "https://example.com/%TOKEN": false, "https://example.com/TOKEN # chat": false,
		"https://example.com:99999/TOKEN": false, "https://example.com/TOKEN\u200b": false,
	} {
		if err := CheckURL(text); (err == nil) != valid {
			t.Errorf("%s: %v", text, err)
		}
	}
}
