package channel

import (
	"bytes"
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/redoubtdb/redoubt/internal/mem/iobuf"
)

func TestFramerEqualsAppend(t *testing.T) {
	iobuf.Poison()
	source := rand.NewChaCha8([32]byte{})
	rng := rand.New(source)
	var f Framer
	for round := range uint64(300) {
		var replies, want []byte
		for range rng.IntN(4) {
			part := make([]byte, []int{0, 64, maxFrame - offsetSize, maxFrame, rng.IntN(4 * maxFrame)}[rng.IntN(5)]+rng.IntN(2))
			source.Read(part)
			replies = iobuf.Append(replies, part)
			switch rng.IntN(3) {
			case 0:
				want = AppendReplies(want, part)
				f.Replies(len(replies))
			case 1:
				want, f.Inserted = AppendToken(want, []byte("token")), AppendToken(f.Inserted, []byte("token"))
				fallthrough
			default:
				want = AppendConfirm(want, round, part)
				f.Confirm(round, len(replies))
			}
		}
		size := f.Len()
		got := f.Apply(replies)
		if size != len(want) || !bytes.Equal(got, want) {
			t.Fatalf("round %d: %d bytes of frames differ from the %d that were appended", round, size, len(want))
		}
		if len(replies) > 0 && size <= cap(replies) && &got[0] != &replies[0] {
			t.Fatalf("round %d: the frames are in another buffer", round)
		}
	}
}

func TestReplyStreamTakesPiecesOfAnySize(t *testing.T) {
	moved := appendFrame(nil, Moved, []byte("{}"))
	frames := slices.Concat(AppendReplies(nil, []byte("one ")), AppendReplies(nil, []byte("and a second")), moved)
	for size := 1; size <= len(frames); size++ {
		var s ReplyStream
		var got, replies, rest []byte
		for b := range slices.Chunk(frames, size) {
			replies, rest = s.Join(slices.Concat(rest, b))
			got = append(got, replies...)
		}
		if string(got) != "one and a second" || !bytes.Equal(rest, moved) || s.InFrame() {
			t.Errorf("pieces of %d bytes: got %q, and then %q", size, got, rest)
		}
	}
}
