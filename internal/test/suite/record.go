package main

import (
	"encoding/json"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
)

// A record is what is kept of a job or a build step. A batch has one with its CPU time, and one for each package.
type record struct {
	Job        string                `json:"job"`
	Package    string                `json:"package,omitempty"`
	Failed     bool                  `json:"failed,omitempty"`
	Seconds    float64               `json:"seconds"`
	CPUSeconds float64               `json:"cpu_seconds"`
	Tests      map[string]testResult `json:"tests,omitempty"`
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
		records = append(records, record{r.name(), r.pkg, r.err != nil, r.wall.Seconds(), r.cpu.Seconds(), r.ended})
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
	return os.WriteFile(path, text, 0o644)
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
