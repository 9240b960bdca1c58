// Command make writes what a release stores, answers and shows into
// test/golden/testdata, for the tests of later versions:
//
//	go run ./test/golden/make COMMIT
//
// COMMIT is the released one, which also names the folder. Its programs/ is there already: the
// last release's, with what is new. Data that is there is kept. If there is a
// level.txt instead, the commit is one that brought a level.
package main

import (
	"fmt"
	"os"
	"path/filepath"

	"github.com/redoubtdb/redoubt/test/golden"
	"github.com/redoubtdb/redoubt/test/testenv"
)

func main() {
	if len(os.Args) != 2 {
		fmt.Fprintln(os.Stderr, "usage: go run ./test/golden/make COMMIT")
		os.Exit(2)
	}
	if err := run(os.Args[1]); err != nil {
		fmt.Fprintln(os.Stderr, err)
		os.Exit(1)
	}
}

// home is where the data is made: its path is in what the hosts keep of their nodes.
const home = "/tmp/redoubt"

func run(commit string) error {
	scratch, err := os.MkdirTemp("", "golden")
	if err != nil {
		return err
	}
	defer os.RemoveAll(scratch)
	t := testenv.NewProgram("make", scratch)
	defer t.Close()
	return t.Catch(func() error {
		r := golden.Open(t, commit)
		source := r.Source()
		program := filepath.Join(source, "bin", "redoubt")
		cmd := testenv.BuildAsReleased("-o", program, "./cmd/redoubt")
		cmd.Dir = source
		if out, err := cmd.CombinedOutput(); err != nil {
			return fmt.Errorf("%v: %w\n%s", cmd.Args, err, out)
		}
		if r.IsLevel() {
			return r.MakeLevel(program)
		}
		if err := makeData(t, program, filepath.Join(r.Dir, "data.tar.gz")); err != nil {
			return err
		}
		return r.Record(program, source)
	})
}

// makeData keeps data that is there.
func makeData(t testenv.TB, program, file string) error {
	if _, err := os.Stat(file); err == nil {
		return nil
	}
	if err := os.Mkdir(home, 0o700); err != nil {
		return fmt.Errorf("the data is made in a new folder: %w", err)
	}
	defer os.RemoveAll(home)
	fill(t, program)
	return golden.Pack(file, home)
}
