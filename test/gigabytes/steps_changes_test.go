package gigabytes

import (
	"bufio"
	"bytes"
	"context"
	"encoding/json"
	"io"
	"maps"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"testing"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/redoubtdb/redoubt/test/testenv"
)

// streamSnapshot saves the stream and replays it afterwards, so that a slow consumer does not count for the job.
func streamSnapshot(tr *trial) {
	tr.needShop(tr.t)
	file, err := os.Create(filepath.Join(tr.t.TempDir(), "changes"))
	must(tr.t, err)
	defer file.Close()
	tr.measure(func(t *testing.T) { tr.streamTo(t, file, "--snapshot") })

	_, err = file.Seek(0, io.SeekStart)
	must(tr.t, err)
	target := dialRedis(tr.t, testenv.StartRedis(tr.t))
	must(tr.t, replay(tr.t.Context(), bufio.NewReaderSize(file, 1<<20), target))
	tr.compare(target)
}

// streamValues changes one key and reverts it, and expects both of its values.
func streamValues(tr *trial) {
	const key = "user:42"
	tr.needShop(tr.t)
	ctx, shop := tr.t.Context(), tr.east.dial(tr.t, "shop")
	from := time.Now().Add(-time.Millisecond)
	var want []map[string]string
	for _, by := range []int64{1, -1} {
		must(tr.t, shop.HIncrBy(ctx, key, "visits", by).Err())
		value, err := shop.HGetAll(ctx, key).Result()
		must(tr.t, err)
		want = append(want, value)
	}

	var out bytes.Buffer
	tr.measure(func(t *testing.T) {
		tr.streamTo(t, &out, "--values --match "+key+" --from "+from.Format(time.RFC3339Nano))
	})

	var got []map[string]string
	for line := range bytes.Lines(out.Bytes()) {
		var change struct {
			Values []struct{ Value map[string]string }
		}
		must(tr.t, json.Unmarshal(line, &change))
		for _, v := range change.Values {
			got = append(got, v.Value)
		}
	}
	if !slices.EqualFunc(got, want, maps.Equal) {
		tr.result.Failure = "different data"
		tr.t.Fatalf("got %v, want %v", got, want)
	}
}

// streamTo runs `redoubt changes` up to the end of the log.
func (s *site) streamTo(t *testing.T, out io.Writer, flags string) {
	ctx, cancel := context.WithTimeout(t.Context(), s.east.patience)
	defer cancel()
	c := s.east.command("changes --cluster shop --once --json %s", flags)
	cmd := exec.CommandContext(ctx, c.Path, c.Args...)
	var messages bytes.Buffer
	// Given a file, the command would write to it itself, and the server would pay for its page cache.
	cmd.Stdout = struct{ io.Writer }{out}
	cmd.Stderr, cmd.Env = &messages, testenv.Env(c.Env...)
	if err := cmd.Run(); err != nil {
		t.Fatalf("redoubt changes %s: %v\n%s", flags, err, &messages)
	}
}

// argument is a string, or base64 in an object.
type argument []byte

func (a *argument) UnmarshalJSON(encoded []byte) error {
	if encoded[0] == '{' {
		var binary struct{ Base64 []byte }
		err := json.Unmarshal(encoded, &binary)
		*a = binary.Base64
		return err
	}
	var text string
	err := json.Unmarshal(encoded, &text)
	*a = argument(text)
	return err
}

// replay sends a stream's effects to an empty server.
func replay(ctx context.Context, stream io.Reader, target *redis.Client) error {
	p := target.Pipeline()
	for d := json.NewDecoder(stream); d.More(); {
		var change struct {
			Effects []struct{ Command []argument }
		}
		if err := d.Decode(&change); err != nil {
			return err
		}
		for _, effect := range change.Effects {
			args := make([]any, len(effect.Command))
			for i, a := range effect.Command {
				args[i] = []byte(a)
			}
			p.Do(ctx, args...)
		}

		if p.Len() >= pageSize {
			if _, err := p.Exec(ctx); err != nil {
				return err
			}
		}
	}
	_, err := p.Exec(ctx)
	return err
}
