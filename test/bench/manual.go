package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/redoubtdb/redoubt/test/testenv"
)

// manualReport keeps the last run, so that a page can be rearranged without measuring again.
const manualReport = "bin/performance.md"

var manualPages = []string{"docs/reference/performance.md", "README.md"}

// manualParts are the command lines whose results the manual shows.
var manualParts = []string{
	"-ops installed -rounds 5 -seconds 0.8",
	"-ops installed-zones",
	"-ops installed-idle",
	"-ops installed-failover",
	"-ops installed-sustain",
	"-collections ^one.(set|hash|sorted)|expiring -node-flags=--lease-ttl=10s",
	"-peak hashes|strings -rounds 1 -node-flags=--lease-ttl=10s",
	"-starts 1000",
	"-ops relay -rounds 1 -seconds 0.1",
	"-ops regions -region-mb 100 -seconds 0.3",
	"-fresh -clients 50 -pipelines 1 -seconds 0.7",
	"-search 100000 -search-quick -seconds 0.5",
}

// runManual measures all parts. It changes the pages only if all succeed, so that they never mix two runs.
func runManual(ctx context.Context, c config, out, progress io.Writer) error {
	root, err := testenv.FindRoot()
	if err != nil {
		return err
	}
	began, machine := time.Now(), describeMachine(ctx)
	var report strings.Builder
	var failed error
	out = io.MultiWriter(out, &report)
	for _, part := range manualParts {
		fmt.Fprintf(progress, "after %v: %s\n", time.Since(began).Round(time.Second), part)
		args := slices.Concat(strings.Fields("-repeat 20s "+part), c.args, []string{"-manual=false"})
		text, err := runPart(ctx, args, progress)
		if ctx.Err() != nil {
			return ctx.Err()
		}
		if err != nil {
			failed = errors.Join(failed, fmt.Errorf("%s: %w", part, err))
		}
		fmt.Fprint(out, text)
	}
	command := "make performance"
	if more := slices.DeleteFunc(slices.Clone(c.args), func(arg string) bool { return arg == "-manual" }); len(more) > 0 {
		command += fmt.Sprintf(" ARGS=%q", strings.Join(more, " "))
	}
	fmt.Fprintf(out, "\n## Run\n\nMeasured by `%s` with %s on %s, in %.0f minutes: %s\n", command, benchmarkVersion(ctx, "redis-benchmark"), began.UTC().Format(time.DateOnly), time.Since(began).Minutes(), machine)
	file := filepath.Join(root, manualReport)
	if err := errors.Join(failed, os.MkdirAll(filepath.Dir(file), 0o755), os.WriteFile(file, []byte(report.String()), 0o644)); err != nil {
		return err
	}
	return rewriteManual(file)
}

// runPart returns the sections of a complete report, without its header.
func runPart(ctx context.Context, args []string, progress io.Writer) (string, error) {
	c, err := parseFlags(args, progress)
	if err != nil {
		return "", err
	}
	var report strings.Builder
	if err := run(ctx, c, &report, progress); err != nil {
		return "", err
	}
	_, sections, _ := strings.Cut(report.String(), sectionStart)
	return sectionStart + sections, nil
}

func rewriteManual(reportFile string) error {
	root, err := testenv.FindRoot()
	if err != nil {
		return err
	}
	report, err := os.ReadFile(reportFile)
	if err != nil {
		return err
	}
	filled := map[string]string{}
	for _, name := range manualPages {
		page, err := os.ReadFile(filepath.Join(root, name))
		if err == nil {
			filled[name], err = fillPage(string(page), string(report))
		}
		if err != nil {
			return fmt.Errorf("%s: %w", name, err)
		}
	}
	for name, text := range filled {
		err = errors.Join(err, os.WriteFile(filepath.Join(root, name), []byte(text), 0o644))
	}
	return err
}
