package channel

import (
	"bytes"
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"
)

// events describes the frames of b as a relay acts on them: the replies, and where the other frames lie among them.
func events(t *testing.T, b []byte, parse func([]byte) (Frame, int, error)) (described string, frames int) {
	var replies []byte
	for ; ; frames++ {
		f, n, err := parse(b)
		if n == 0 {
			return fmt.Sprintf("%s %q, rest %q, %v", described, replies, b, err), frames
		}
		b = b[n:]
		if f.HasReplies() {
			replies = append(replies, f.Content...)
		} else {
			described += string(f.Content)
		}
		if f.Kind != Replies {
			described += fmt.Sprintf("(kind %d, in %d, at %d)", f.Kind, f.In, len(replies))
		}
		if frames > 1000 {
			t.Fatal("the parser does not advance")
		}
	}
}

func TestJoinedFramesMeanTheSame(t *testing.T) {
	join := func(b []byte) (Frame, int, error) {
		joined, f, n, err := JoinFrames([]byte("before"), b)
		want := []byte("before")
		if n > 0 && f.HasReplies() {
			want = append(want, f.Content...)
		}
		if !bytes.Equal(joined, want) {
			t.Fatalf("got %q, want %q", joined, want)
		}
		return f, n, err
	}
	for seed := range uint64(500) {
		r := rand.New(rand.NewPCG(seed, 0))
		var b []byte
		for i := range r.IntN(12) {
			text := bytes.Repeat([]byte{'a' + byte(i)}, r.IntN(4))
			b = append(b, [][]byte{
				AppendReplies(nil, text), AppendReplies(nil, text), AppendConfirm(nil, uint64(i), text), AppendToken(nil, text),
			}[r.IntN(4)]...)
		}
		if r.IntN(4) == 0 {
			b = AppendFinish(b) // a node must not send that
		}
		b = b[:len(b)-r.IntN(min(len(b), 6)+1)]

		want, _ := events(t, b, ParseFrame)
		if got, _ := events(t, b, join); got != want {
			t.Fatalf("seed %d:\n got %s\nwant %s", seed, got, want)
		}
	}

	large := AppendConfirm(nil, 7, make([]byte, 100_000))
	if _, frames := events(t, slices.Concat(large, large), join); frames != 2 {
		t.Errorf("two confirmed replies are %d frames", frames)
	}
}
