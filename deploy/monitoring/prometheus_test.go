package monitoring

import (
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"net/url"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/redoubtdb/redoubt/test/testenv"
)

// prometheus runs the rules as they are shipped, but often and without their waits.
type prometheus struct {
	t    *testing.T
	addr string
}

func startPrometheus(t *testing.T, targets ...string) *prometheus {
	p, dir := &prometheus{t, testenv.FreeAddr(t)}, t.TempDir()
	rules := regexp.MustCompile(`(?m)^ +(for|interval): .*\n`).ReplaceAllString(read(t, "alerts.yml"), "")
	must(t, os.WriteFile(filepath.Join(dir, "alerts.yml"), []byte(rules), 0o600))
	must(t, os.WriteFile(filepath.Join(dir, "prometheus.yml"), fmt.Appendf(nil, `
global: {scrape_interval: 1s, evaluation_interval: 300ms}
rule_files: [alerts.yml]
scrape_configs: [{job_name: redoubt, static_configs: [{targets: ["%s"]}]}]
`, strings.Join(targets, `","`)), 0o600))
	testenv.Start(t, testenv.Command{
		Name: "prometheus", Path: testenv.Tool(t, "prometheus"), Dir: dir,
		Args:   []string{"--config.file=prometheus.yml", "--storage.tsdb.path=data", "--web.listen-address=" + p.addr},
		Forbid: []string{"Evaluating rule failed", "Expanding alert template failed"},
	})
	return p
}

// get decodes the data of an answer.
func (p *prometheus) get(ctx context.Context, path string, data any) error {
	req, err := http.NewRequestWithContext(ctx, http.MethodGet, "http://"+p.addr+"/api/v1/"+path, nil)
	if err != nil {
		return err
	}
	resp, err := http.DefaultClient.Do(req)
	if err != nil {
		return err
	}
	defer resp.Body.Close()
	answer := struct {
		Error string
		Data  any
	}{Data: data}
	if err := json.NewDecoder(resp.Body).Decode(&answer); err != nil || answer.Error != "" {
		return fmt.Errorf("%s: %s (%v)", resp.Status, answer.Error, err)
	}
	return nil
}

// await waits until a query has a result.
func (p *prometheus) await(query string) {
	p.t.Helper()
	testenv.Eventually(p.t, patience, query, func(ctx context.Context) error {
		var data struct{ Result []any }
		err := p.get(ctx, "query?query="+url.QueryEscape(query), &data)
		if err == nil && len(data.Result) == 0 {
			return fmt.Errorf("no result at %s", p.addr)
		}
		return err
	})
}

func firing(names string) string {
	return `ALERTS{alertstate="firing",cluster=~"shop|",alertname=~"Redoubt(` + names + `)"}`
}

// fires waits for each of some alerts.
func (p *prometheus) fires(names ...string) {
	p.t.Helper()
	for _, name := range names {
		p.await(firing(name))
	}
}

// quiet waits until none of some alerts fires.
func (p *prometheus) quiet(names ...string) {
	p.t.Helper()
	p.await("absent(" + firing(strings.Join(names, "|")) + ")")
}

// fillsDashboard waits until every query of every panel has something to show.
func (p *prometheus) fillsDashboard() {
	var dashboard struct {
		Panels []struct {
			Type, Title string
			Targets     []struct{ Expr string }
		}
	}
	must(p.t, json.Unmarshal([]byte(read(p.t, "dashboard.json")), &dashboard))
	for _, panel := range dashboard.Panels {
		if panel.Type != "row" && len(panel.Targets) == 0 {
			p.t.Errorf("the panel %q has no query", panel.Title)
		}
		for _, q := range panel.Targets {
			p.await(strings.NewReplacer("$cluster", "shop", "$__rate_interval", "1h").Replace(q.Expr))
		}
	}
}

// knowsEveryMetric checks that what rules and dashboard name was scraped, and that the manual
// names what was scraped.
func (p *prometheus) knowsEveryMetric() {
	var scraped []string
	must(p.t, p.get(p.t.Context(), "label/__name__/values", &scraped))
	const metric = `\b(redoubt|process|go|etcd)[_:]\w+`
	for _, name := range matches(metric, read(p.t, "alerts.yml")+read(p.t, "dashboard.json")) {
		if !slices.Contains(scraped, name) {
			p.t.Errorf("no process exports %s", name)
		}
	}
	explained, part := matches(metric, read(p.t, manual)), regexp.MustCompile(`_(bucket|sum|count)$`)
	for _, name := range scraped {
		if strings.HasPrefix(name, "redoubt") && !slices.Contains(explained, part.ReplaceAllString(name, "")) {
			p.t.Errorf("add %s to %s", name, manual)
		}
	}
}
