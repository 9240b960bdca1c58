package golden

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strconv"
	"strings"

	"github.com/redis/go-redis/v9"

	"github.com/redoubtdb/redoubt/test/testenv"
)

// Files of a commit that brought a level.
const (
	levelFile       = "level.txt"
	levelDataFile   = "level.tar.gz"
	levelAnswerFile = "answers.txt"
	levelKeyFile    = "master.key"
)

// Levels are the commits that brought a level and are no release.
func Levels(t testenv.TB) (all []*Release) {
	t.Helper()
	files, err := filepath.Glob(filepath.Join(testenv.Root(t), "test", "golden", "testdata", "*", levelDataFile))
	if err != nil || len(files) == 0 {
		t.Fatalf("no level in testdata: %v", err)
	}
	for _, file := range files {
		all = append(all, Open(t, filepath.Base(filepath.Dir(file))))
	}
	return all
}

// IsLevel tells whether the commit is one that brought a level.
func (r *Release) IsLevel() bool {
	_, err := os.Stat(filepath.Join(r.Dir, levelFile))
	return err == nil
}

// levelFlags are those of a dev on the level's data, and more.
func (r *Release) levelFlags(more ...string) []string {
	key := filepath.Join(r.Dir, levelKeyFile)
	if _, err := os.Stat(key); err != nil {
		return more
	}
	return append(more, "--encryption-key", "file:"+key, "--encrypt-snapshots")
}

// has reports whether level.txt has a heading.
func (r *Release) has(name string) bool { return strings.Contains(r.Read(levelFile), "\n# "+name+"\n") }

// part returns the questions below a heading of level.txt.
func (r *Release) part(name string) (all []Question) {
	r.t.Helper()
	_, text, found := strings.Cut("\n"+r.Read(levelFile), "\n# "+name+"\n")
	text, _, _ = strings.Cut(text, "\n# ")
	for line := range strings.Lines(text) {
		if line = strings.TrimSpace(line); line == "" {
			continue
		}
		q, err := ParseQuestion(line)
		if err != nil {
			r.t.Fatalf("%s: %v", levelFile, err)
		}
		all = append(all, q)
	}
	if !found || len(all) == 0 {
		r.t.Fatalf("%s has nothing below %q", levelFile, name)
	}
	return all
}

// MakeLevel has the commit's own program store what is new, and writes down its answers.
func (r *Release) MakeLevel(program string) error {
	dir := r.t.TempDir()
	start := func(segmentAge string) *Laptop {
		flags := []string{"--replicas", "0"}
		if r.has("forwarded") {
			flags = []string{"--replicas", "1", "--primary-port", strconv.Itoa(testenv.FreePort(r.t))}
		}
		return StartLaptop(r.t, program, dir, Ports(r.t), r.levelFlags(append(flags, "--segment-age", segmentAge)...)...)
	}
	l := start("50ms")
	write := func(part string) {
		if r.mustSucceed(l.ask(r.part(part))); r.has("forwarded") {
			r.forward(l)
		}
	}
	if r.has("forwarded") { // the snapshot gets two generations of stored replies
		r.forward(l)
		testenv.Eventually(r.t, patience, "the second generation", func(context.Context) error {
			if !strings.Contains(l.Run("wal", "cat"), "STATE.AGEREPLIES") {
				return errors.New("it is not in the log")
			}
			return nil
		})
	}
	write("snapshot")
	l.Run("snapshot", "create", "--name", "golden")
	if r.levelFlags() != nil {
		l.Run("wal", "rotate-key")
	}
	write("segments")
	if r.has("resumed") {
		r.mustSucceed(nil, l.endAndResume())
		write("resumed")
	}
	l.Sealed()
	l.Stop()
	l = start("1000h")
	write("head")
	if r.has("pieces") {
		// A file in the place of the folder makes every upload of a large entry fail.
		spills := filepath.Join(dir, "s3", "redoubt", "dev", "shards", "0000", "spills")
		if err := os.WriteFile(spills, nil, 0o600); err != nil {
			return err
		}
		write("pieces")
		if err := os.Remove(spills); err != nil {
			return err
		}
	}
	answers, err := l.ask(r.part("questions"))
	l.Stop()
	err = errors.Join(err, r.write(levelAnswerFile, FormatTranscript(answers)), Pack(filepath.Join(r.Dir, levelDataFile), dir))
	if err == nil && r.has("sharded") {
		err = r.makeSharded(program)
	}
	return err
}

// forward pipelines the forwarded writes on so many connections to the shared primary port that some reach the replica.
func (r *Release) forward(l *Laptop) {
	for range 24 {
		ctx, pipe := context.Background(), Connect(r.t, redis.Options{Addr: l.Primary})(0).Pipeline()
		for _, q := range r.part("forwarded") {
			var args []any
			for _, a := range q.Args {
				args = append(args, a)
			}
			pipe.Do(ctx, args...)
		}
		_, err := pipe.Exec(ctx)
		r.mustSucceed(nil, err)
	}
}

// mustSucceed fails if a request has failed or was refused.
func (r *Release) mustSucceed(done []Exchange, err error) []Exchange {
	r.t.Helper()
	for _, x := range done {
		if strings.HasPrefix(x.Answer, "(error)") {
			err = errors.Join(err, fmt.Errorf("%v: %s", x.Question, x.Answer))
		}
	}
	if err != nil {
		r.t.Fatalf("%v", err)
	}
	return done
}

func (l *Laptop) ask(questions []Question) ([]Exchange, error) {
	ctx, cancel := context.WithTimeout(context.Background(), patience)
	defer cancel()
	return l.Databases().Ask(ctx, questions)
}

// Sealed waits until the head is empty.
func (l *Laptop) Sealed() {
	l.t.Helper()
	testenv.Eventually(l.t, patience, "everything is sealed", func(context.Context) error {
		var log struct{ Head struct{ Entries int } }
		if err := json.Unmarshal([]byte(l.Run("wal", "ls", "--json")), &log); err != nil {
			return err
		}
		if log.Head.Entries > 0 {
			return fmt.Errorf("%d entries are in the head", log.Head.Entries)
		}
		return nil
	})
}
