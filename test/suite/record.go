package main

import (
	"encoding/json"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"

	"github.com/redoubtdb/redoubt/internal/sys/atomicfile"
)

// A record is what is kept of a job or a build step. A batch has one with its CPU time, and one for each package.
type record struct {
	Job        string                `json:"job"`
	Package    string                `json:"package,omitempty"`
	Failed     bool                  `json:"failed,omitempty"`
	Unfinished bool                  `json:"unfinished,omitempty"` // it was interrupted, and Tests has those that had ended
	Seconds    float64               `json:"seconds"`
	CPUSeconds float64               `json:"cpu_seconds"`
	Tests      map[string]testResult `json:"tests,omitempty"`
	Output     string                `json:"output,omitempty"` // of a job that failed
}

// completeTests returns the tests that passed without skipping a subtest.
func (r record) completeTests() []string {
	return slices.DeleteFunc(slices.Sorted(maps.Keys(r.Tests)), func(name string) bool {
		return r.Tests[name].Action != "pass" || r.Tests[name].Skipped != nil
	})
}

func recordsOf(results []result) []record {
	var records []record
	for _, r := range slowestFirst(results) {
		saved := record{Job: r.name(), Package: r.pkg, Seconds: r.wall.Seconds(), CPUSeconds: r.cpu.Seconds(), Tests: r.ended}
		switch {
		case r.resumable():
			saved.Unfinished = true
			saved.Tests = r.finishedTests()
		case r.err != nil:
			saved.Failed = true
			saved.Output = fmt.Sprintf("%s%v\n", r.output, r.err)
		}
		records = append(records, saved)
	}
	return records
}

// recordFile is the path of the tier's last run, relative to the module.
func recordFile(t tier) string { return filepath.Join("bin", "times", string(t)+".json") }

func writeRecords(path string, records []record) error {
	text, err := json.MarshalIndent(records, "", "\t")
	if err != nil {
		return err
	}
	if err := os.MkdirAll(filepath.Dir(path), 0o755); err != nil {
		return err
	}
	return atomicfile.Write(path, text, 0o644)
}

func readRecords(path string) ([]record, error) {
	text, err := os.ReadFile(path)
	if err != nil {
		return nil, err
	}
	var records []record
	if err := json.Unmarshal(text, &records); err != nil {
		return nil, fmt.Errorf("%s: %w", path, err)
	}
	return records, nil
}
