package monitoring

import (
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"strings"
	"testing"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/redoubtdb/redoubt/test/testenv"
)

// Of these rules, those named bad-* would destroy the cluster in data/shop/.
const lifecycle = `<LifecycleConfiguration>
<Rule><ID>bad-all</ID><Status>Enabled</Status><Filter/><Expiration><Days>30</Days></Expiration></Rule>
<Rule><ID>bad-cold</ID><Status>Enabled</Status><Filter><Prefix>data/shop/snapshots/a</Prefix></Filter><Transition><StorageClass>GLACIER</StorageClass></Transition></Rule>
<Rule><ID>off</ID><Status>Disabled</Status><Expiration><Days>1</Days></Expiration></Rule>
<Rule><ID>old-form</ID><Status>Enabled</Status><Prefix>logs/</Prefix><Expiration><Days>1</Days></Expiration></Rule>
<Rule><ID>plans</ID><Status>Enabled</Status><Filter><And><Prefix>data/shop/gc/</Prefix></And></Filter><Expiration><Days>1</Days></Expiration></Rule>
<Rule><ID>tagged</ID><Status>Enabled</Status><Filter><Tag><Key>k</Key><Value>v</Value></Tag></Filter><Expiration><Days>1</Days></Expiration></Rule>
<Rule><ID>markers</ID><Status>Enabled</Status><Expiration><ExpiredObjectDeleteMarker>true</ExpiredObjectDeleteMarker></Expiration></Rule>
<Rule><ID>cheaper</ID><Status>Enabled</Status><Transition><StorageClass>STANDARD_IA</StorageClass></Transition></Rule>
</LifecycleConfiguration>`

// badStore stands before the S3 server, with lifecycle rules and a fast clock, and accepts any write.
func (s *site) badStore() string {
	target, err := url.Parse(s.s3.Endpoint)
	must(s.t, err)
	proxy := httputil.NewSingleHostReverseProxy(target)
	proxy.ModifyResponse = func(r *http.Response) error {
		r.Header.Set("Date", time.Now().Add(3*time.Minute).UTC().Format(http.TimeFormat))
		return nil
	}
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.URL.Query().Has("lifecycle") {
			fmt.Fprint(w, lifecycle)
		} else if r.Method == http.MethodPut {
			w.Header().Set("ETag", `"0"`)
		} else {
			proxy.ServeHTTP(w, r)
		}
	}))
	s.t.Cleanup(server.Close)
	return server.URL
}

func TestDoctorFindsABadSetup(t *testing.T) {
	testenv.NeedsPrograms(t)
	t.Parallel()
	s := newSite(t, "--snapshot-count=100000", "--election-timeout=1000")
	_, err := s.etcd.Client(t).Put(t.Context(), "/registry/pods", "")
	must(t, err)
	s.says(3, s.doctor("--strict", "--head-limit=1GiB", "--lease-ttl=1s"), "warning +nodes .*has no shard", "ok +store .*supports conditional writes", "Cluster shop: 0 problems",
		"warning +etcd .*keys of other programs", "warning +etcd .*gigabytes", "warning +etcd .*four times", "warning +etcd .*leases of 2s", "warning +etcd .*1 of 3 voters")
	var report struct {
		OK       bool
		Findings []struct{ Level, Area, Text, Do string }
	}
	must(t, json.Unmarshal([]byte(s.says(0, s.doctor("--json"))), &report))
	if f := report.Findings[0]; !report.OK || f.Level != "warning" || f.Area != "etcd" || f.Text == "" || f.Do == "" {
		t.Errorf("%+v", report)
	}

	node, db := s.startNode("a", "")
	write(t, db, 10)
	out := s.says(3, s.doctor("--store-endpoint", s.badStore(), "--tls-cert-file", s.tls.KeyFile), "problem +store .*written over",
		"problem +store .*bad-all", "problem +store .*bad-cold", "warning +clocks .*object storage .* ahead", "problem +certificates .*no certificate")
	if strings.Count(out, "the lifecycle rule") != 2 {
		t.Error("a harmless rule was found fault with")
	}
	node.Terminate(patience)
	s.says(3, s.doctor(), "problem +nodes .*no primary", "ok +log")

	_, err = s.etcd.Client(t).Delete(t.Context(), "/redoubt/shop/shards/0000/owner")
	must(t, err)
	s.says(3, s.doctor(), "problem +log .*another etcd")
	s.etcd.Kill(0)
	s.says(3, s.doctor(), "problem +etcd", "unchecked +nodes", "ok +store")
}

func TestLastErrorIsJSON(t *testing.T) {
	for _, name := range []string{"node", "agent", "relay", "control"} {
		out, _, err := testenv.Run(t.Context(), testenv.Command{Name: name, Path: testenv.Redoubt(t), Args: []string{name}, Env: []string{"REDOUBT_LOG_FORMAT=json"}})
		must(t, err)
		wantJSONLines(t, out, `"exit_code":2`)
	}
}

// status, doctor and the metrics name a script that writes and loops, until it is killed.
func TestLoopingScriptIsNamed(t *testing.T) {
	testenv.NeedsPrograms(t)
	t.Parallel()
	s, metrics := newSite(t), testenv.FreeAddr(t)
	_, db := s.startNode("a", metrics)
	write(t, db, 1)
	must(t, db.ConfigSet(t.Context(), "busy-reply-threshold", "1").Err())
	script, done := redis.NewScript(`redis.call("SET", "lock", 1) while true do end`), make(chan error, 1)
	go func() { done <- script.Eval(t.Context(), db, nil).Err() }()

	status := []string{"status", "--config", s.config}
	s.says(0, status, "busy.* a has been running script "+script.Hash()+" of client 127.0.0.1:.*SCRIPT KILL")
	s.says(3, s.doctor(), "problem +nodes +a is blocked by script "+script.Hash())
	response, err := http.Get("http://" + metrics + "/metrics")
	must(t, err)
	defer response.Body.Close()
	page, err := io.ReadAll(response.Body)
	if err != nil || len(matches(`redoubt_slow_script_seconds\{.*script="`+script.Hash(), string(page))) != 1 {
		t.Errorf("the metrics do not name the script: %v", err)
	}

	must(t, db.ScriptKill(t.Context()).Err())
	if err := <-done; err == nil || !strings.Contains(err.Error(), "rolled back") || db.Get(t.Context(), "lock").Err() != redis.Nil {
		t.Errorf("the script was not rolled back: %v", err)
	}
	s.says(0, status, "primary.*\n(location|log)")
}
