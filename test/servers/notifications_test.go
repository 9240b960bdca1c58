package servers

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"io/fs"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"sync"
	"syscall"
	"testing"

	"github.com/redoubtdb/redoubt/server/process"
	"github.com/redoubtdb/redoubt/server/webhook"
	"github.com/redoubtdb/redoubt/test/cluster"
	"github.com/redoubtdb/redoubt/test/stores"
	"github.com/redoubtdb/redoubt/test/testenv"
)

// Both secrets of the webhook contain hookToken.
const (
	hookToken  = "T0KEN0FTHEH00K00"
	hookSecret = "whsec_" + hookToken + hookToken
)

// receiver is a webhook that records its requests.
type receiver struct {
	t   *testing.T
	url string

	mu       sync.Mutex
	refusing bool
	requests []hookRequest
}

type hookRequest struct {
	webhook.Message
	body    string
	header  http.Header
	refused bool
}

func startReceiver(t *testing.T) *receiver {
	r := &receiver{t: t}
	server := httptest.NewServer(r)
	t.Cleanup(server.Close)
	r.url = server.URL + "/" + hookToken
	return r
}

func (r *receiver) ServeHTTP(w http.ResponseWriter, request *http.Request) {
	body, _ := io.ReadAll(request.Body)
	got := hookRequest{body: string(body), header: request.Header}
	if err := json.Unmarshal(body, &got.Message); err != nil || request.URL.Path != "/"+hookToken {
		r.t.Errorf("request for %s: %v", request.URL, err)
	}

	r.mu.Lock()
	defer r.mu.Unlock()
	got.refused = r.refusing
	r.requests = append(r.requests, got)
	if r.refusing {
		http.Error(w, "there is no hook at "+request.URL.Path, http.StatusNotFound)
	}
}

func (r *receiver) refuse(refusing bool) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.refusing = refusing
}

// matching returns the requests whose body matches a pattern. A message that was sent again counts once.
func (r *receiver) matching(pattern string) (found []hookRequest) {
	r.mu.Lock()
	defer r.mu.Unlock()
	for _, got := range r.requests {
		repeated := slices.ContainsFunc(found, func(earlier hookRequest) bool { return earlier.ID == got.ID })
		if !repeated && regexp.MustCompile(pattern).MatchString(got.body) {
			found = append(found, got)
		}
	}
	return found
}

func (r *receiver) await(pattern string) hookRequest {
	r.t.Helper()
	testenv.Eventually(r.t, patience, "the webhook has received "+pattern, func(context.Context) error {
		if len(r.matching(pattern)) == 0 {
			return fmt.Errorf("it has:\n%s", r.transcript())
		}
		return nil
	})
	return r.matching(pattern)[0]
}

func (r *receiver) transcript() string {
	var text strings.Builder
	for _, got := range r.matching(`"type":"changes"`) {
		fmt.Fprintf(&text, "%s from %s, refused %v: %s\n", got.Time.Format("15:04:05"), got.Server, got.refused, got.Text())
	}
	return text.String()
}

// checkSignature runs the manual's example on a request, and on a forgery.
func (got hookRequest) checkSignature(t *testing.T) {
	page, err := os.ReadFile(filepath.Join(testenv.Root(t), "docs/operating/notifications.md"))
	must(t, err)
	example := regexp.MustCompile("(?s)```python\n(.*?)```").FindSubmatch(page)[1]
	const calls = `
import sys
secret, body = sys.argv[1], sys.argv[2].encode()
headers = dict(zip(["webhook-id", "webhook-timestamp", "webhook-signature"], sys.argv[3:]))
print(is_authentic(secret, headers, body), is_authentic(secret, headers, body + b" "), is_authentic(secret, {}, body))`
	args := []string{"-c", string(example) + calls, hookSecret, got.body, got.ID, got.header.Get("webhook-timestamp"), got.header.Get("webhook-signature")}
	python := testenv.Command{Name: "example", Path: testenv.Tool(t, "python3"), Args: args}
	contains(t, cluster.Expect(t, 0, python), "True False False")
}

// filesWithToken returns the files in a directory that contain a secret of the webhook.
func filesWithToken(t *testing.T, dir string) (names []string) {
	must(t, filepath.WalkDir(dir, func(path string, entry fs.DirEntry, err error) error {
		switch {
		case err != nil: // a running server has removed it
		case entry.Name() == "engines":
			return fs.SkipDir
		case entry.Type().IsRegular():
			content, _ := os.ReadFile(path)
			if bytes.Contains(content, []byte(hookToken)) {
				names = append(names, entry.Name())
			}
		}
		return nil
	}))
	return names
}

// Three servers announce each change once: with a quorum, without one, and after the receiver has refused a message.
func TestNotifications(t *testing.T) {
	step := steps(t)
	s3, program, hook := stores.StartVersityGW(t), testenv.Redoubt(t), startReceiver(t)
	a, b, c := newMachine(t, "a", program), newMachine(t, "b", program), newMachine(t, "c", program)
	a.Start(a.InitArgs(s3, "--log-level", "debug", "--control-config", tempFile(t, "audit-log: "+a.Dir.Path("audit.log")))...).AwaitReady()
	contains(t, a.Run(1, "server", "test-webhook"), "there is no webhook")

	step("a new webhook is told the present conditions")
	said := a.Run(0, "server", "set", "--webhook-url-file", tempFile(t, hook.url), "--webhook-secret-file", tempFile(t, hookSecret), "--webhook-heartbeat", "10s")
	contains(t, said, "Notifications go to the new URL", "Nothing restarts.")
	hook.await(`"raised","code":"NotRedundant"`).checkSignature(t)
	hook.await(`"type":"heartbeat"`)

	step("a refusal is a condition, and servers that join have the webhook")
	hook.refuse(true)
	join := a.JoinArgs()
	b.Start(join...)
	c.Start(join...)
	a.AwaitServers("Redundant", "a voter ready", "b voter ready", "c voter ready")
	said += b.Run(1, "server", "test-webhook")
	contains(t, said, "Server c: not delivered: the receiver answered 404 Not Found.", "3 of 3")
	if !hook.await(`"cleared","code":"NotRedundant"`).refused {
		t.Fatal("the message was accepted")
	}
	a.AwaitOutput("status", "WebhookFailing", "404 Not Found")
	said += a.Run(0, "status", "--json")

	step("the next message is delivered")
	hook.refuse(false)
	c.PowerOff()
	hook.await(`"raised","code":"MachineDown","severity":"warning","machine":"c"`)
	hook.await(`were not delivered`)
	contains(t, a.Run(1, "server", "test-webhook"), "Server a: delivered.", "Server b: delivered.", "Server c: not delivered: it is down.")
	for _, command := range []string{"settings", "settings --json", "event ls", "status"} {
		said += a.Run(0, strings.Fields(command)...)
	}
	contains(t, said, "webhook-url", "(hidden)")

	step("one of two servers announces the lost quorum, and its end")
	member := process.PID(b.Dir, process.Etcd)
	if member <= 0 {
		t.Fatal("b has no etcd member")
	}
	must(t, syscall.Kill(member, syscall.SIGSTOP))
	resume := sync.OnceFunc(func() { must(t, syscall.Kill(member, syscall.SIGCONT)) })
	defer resume()
	contains(t, hook.await(`"raised","code":"NoQuorum"`).Text(), "CRITICAL NoQuorum: `server ", "no answer from c")
	b.AwaitOutput("cluster ls", "NoQuorum: server b")
	resume()
	hook.await(`"cleared","code":"NoQuorum"`)

	t.Log(hook.transcript())
	for _, once := range []string{`"raised","code":"NotRedundant"`, `"raised","code":"NoQuorum"`, `"code":"MachineDown","severity":"warning","machine":"c"`} {
		if n := len(hook.matching(once)); n != 1 {
			t.Errorf("%d messages have %s", n, once)
		}
	}

	step("only each server's file of secrets has the URL")
	contains(t, a.read("audit.log"), "server.set", "webhook-url")
	for _, m := range []*machine{a, b, c} {
		said += m.Log()
		if files := filesWithToken(t, string(m.Dir)); !slices.Equal(files, []string{"secrets.json"}) {
			t.Errorf("on %s, these files have it: %v", m.Name, files)
		}
	}
	if files := filesWithToken(t, s3.ObjectPath("")); len(files) > 0 {
		t.Errorf("these objects have it: %v", files)
	}
	if strings.Contains(said, hookToken) || len(hook.matching(hookToken)) > 0 {
		t.Errorf("a message, a log or a command's output has it:\n%s", said)
	}
}
