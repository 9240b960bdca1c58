package monitoring

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"testing"

	"github.com/redoubtdb/redoubt/test/testenv"
)

// A quarter of the endpoint's probes fail, and the others take up to a second. Unknown results must not count.
const availabilityTest = `tests:
- interval: 1m
  input_series:
  - {series: 'redoubt_probe_results_total{cluster="shop",path="endpoint",result="ok"}', values: 0+3x60}
  - {series: 'redoubt_probe_results_total{cluster="shop",path="endpoint",result="down"}', values: 0+1x60}
  - {series: 'redoubt_probe_results_total{cluster="shop",path="endpoint",result="unknown"}', values: 0+2x60}
  - {series: 'redoubt_probe_failures_total{cluster="shop",path="endpoint"}', values: 0+1x60}
  - {series: 'redoubt_probe_results_total{cluster="shop",path="primary",result="ok"}', values: 0+6x60}
  - {series: 'redoubt_probe_failures_total{cluster="shop",path="primary"}', values: 0x60}
  - {series: 'redoubt_probe_duration_seconds_bucket{cluster="shop",path="endpoint",le="1"}', values: 0+3x60}
  - {series: 'redoubt_probe_duration_seconds_bucket{cluster="shop",path="endpoint",le="+Inf"}', values: 0+3x60}
  promql_expr_test:
  - {expr: %q, eval_time: 1h, exp_samples: [{labels: '{cluster="shop"}', value: 750}]}
  - {expr: %q, eval_time: 1h, exp_samples: [{labels: '{cluster="shop"}', value: 990}]}
`

func TestAvailabilityQueries(t *testing.T) {
	testenv.NeedsPrograms(t)
	t.Parallel()
	var queries []any
	for _, m := range regexp.MustCompile("(?s)```promql\n(.*?)```").FindAllStringSubmatch(read(t, "../../docs/operating/availability.md"), -1) {
		queries = append(queries, "round(1000 * ("+m[1]+"))")
	}
	file := filepath.Join(t.TempDir(), "test.yml")
	must(t, os.WriteFile(file, fmt.Appendf(nil, availabilityTest, queries...), 0o600))
	if out, err := exec.CommandContext(t.Context(), testenv.Tool(t, "promtool"), "test", "rules", file).CombinedOutput(); err != nil {
		t.Errorf("promtool: %v\n%s", err, out)
	}
}
