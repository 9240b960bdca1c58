package main

import (
	"crypto/sha256"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"runtime"
	"slices"
	"strings"
	"time"
)

// A journal has the results of the jobs that have ended on one tree, so that an interrupted run can continue.
// No job in it runs again. That includes those that failed, or resuming would be a retry. The jobs with whole
// clusters take hours, so it also has their top-level tests that ended before an interruption.
type journal struct {
	dir     string // the module's root
	path    string // relative to dir
	tree    tree   // when the run began
	records []record
}

// settingPrefixes begin the environment variables that change what a test does.
var settingPrefixes = []string{"REDOUBT_TEST_", "RAPID_", "GOFLAGS="}

// openJournal returns the journal of the work tree, the tier, the shard and the settings in env.
func openJournal(dir string, t tier, part shard, env []string) (*journal, error) {
	tree, err := readTree(dir)
	if err != nil {
		return nil, err
	}
	settings := slices.DeleteFunc(slices.Clone(env), func(entry string) bool {
		return !slices.ContainsFunc(settingPrefixes, func(prefix string) bool { return strings.HasPrefix(entry, prefix) })
	})
	slices.Sort(settings)
	key := sha256.Sum256(fmt.Appendf(nil, "%s %s %v %q", tree.content, runtime.Version(), part, settings))

	j := &journal{dir: dir, tree: tree, path: filepath.Join("bin", "results", fmt.Sprintf("%s-%x.json", t, key[:8]))}
	j.records, err = readRecords(filepath.Join(dir, j.path))
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return nil, err
	}
	return j, nil
}

// split returns the jobs that have yet to run, and the results of the others.
func (j *journal) split(jobs []job) (rest []job, done []result) {
	for _, job := range jobs {
		i := slices.IndexFunc(j.records, func(r record) bool { return r.Job == job.name() })
		if i < 0 {
			rest = append(rest, job)
			continue
		}

		saved := j.records[i]
		if saved.Unfinished {
			job.before = saved.Tests
			rest = append(rest, job.without(slices.Sorted(maps.Keys(saved.Tests))))
			continue
		}
		r := result{job: job, outcome: outcome{ended: saved.Tests, output: saved.Output}, wall: seconds(saved.Seconds), cpu: seconds(saved.CPUSeconds)}
		if saved.Failed {
			r.err = fmt.Errorf("failed on this tree before; see %s", j.path)
		}
		done = append(done, r)
	}
	return rest, done
}

func seconds(s float64) time.Duration { return time.Duration(s * float64(time.Second)) }

// resumable reports whether a job with whole clusters was interrupted after some of its tests had ended. Other jobs
// are short, and their TestMain may run each test in several ways, so that one result says too little.
func (r result) resumable() bool {
	return r.interrupted && slices.Contains([]kind{cluster, installation, alone}, r.kind) && len(r.finishedTests()) > 0
}

// add saves the results of a job that has just ended or been interrupted.
func (j *journal) add(results []result) error {
	// A build step leaves files that a later run needs again. A batch's members have their own results.
	results = slices.DeleteFunc(slices.Clone(results), func(r result) bool {
		return r.interrupted && !r.resumable() || r.builds || r.members != nil
	})
	if len(results) == 0 {
		return nil
	}

	now, err := readTree(j.dir)
	if err != nil {
		return err
	}
	if now != j.tree {
		return errors.New("the work tree has changed during the run")
	}

	for _, saved := range recordsOf(results) {
		j.records = slices.DeleteFunc(j.records, func(r record) bool { return r.Job == saved.Job })
		j.records = append(j.records, saved)
	}
	return writeRecords(filepath.Join(j.dir, j.path), j.records)
}

// A tree has checksums of the files that git does not ignore, whether they are committed or not.
type tree struct {
	content string
	times   string // also shows an edit that was undone, which a job may have compiled
}

func readTree(dir string) (tree, error) {
	out, err := runGit(dir, "ls-files", "-z", "--cached", "--others", "--exclude-standard")
	if err != nil {
		return tree{}, fmt.Errorf("list the work tree: %w", err)
	}
	files := splitPaths(out)
	slices.Sort(files) // git lists untracked files first

	content, times := sha256.New(), sha256.New()
	for _, file := range files {
		info, data, err := readEntry(filepath.Join(dir, file))
		if errors.Is(err, fs.ErrNotExist) {
			continue // deleted, but still in git's index
		}
		if err != nil {
			return tree{}, err
		}
		fmt.Fprintf(content, "%q %v %x\n", file, info.Mode(), sha256.Sum256(data))
		fmt.Fprintln(times, info.ModTime().UnixNano())
	}
	return tree{content: string(content.Sum(nil)), times: string(times.Sum(nil))}, nil
}

// readEntry returns the content of a file, or the target of a symbolic link.
func readEntry(path string) (info fs.FileInfo, data []byte, err error) {
	info, err = os.Lstat(path)
	switch {
	case err != nil:
		return nil, nil, err
	case info.Mode().IsRegular():
		data, err = os.ReadFile(path)
	case info.Mode().Type() == fs.ModeSymlink:
		var target string
		target, err = os.Readlink(path)
		data = []byte(target)
	}
	return info, data, err
}
