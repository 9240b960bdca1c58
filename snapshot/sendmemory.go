package snapshot

import (
	"bufio"
	"context"
	"encoding/binary"
	"encoding/json"
	"fmt"
	"io"
)

// A node hands its data to the process that makes a snapshot of it in frames, each a length of 4
// bytes, big-endian, and as many bytes. An empty frame ends the data; one of JSON follows, which
// describes it.

// maxFrame bounds a frame.
const maxFrame = 16 << 20

// SendMemory writes to w what read writes, which WriteMemory has made, and what it returns.
func SendMemory(w io.Writer, read func(io.Writer) (Shard, error)) error {
	found, err := read(framed{w})
	if err != nil {
		return err
	}
	b, err := json.Marshal(found)
	if err != nil {
		return err
	}
	_, err = w.Write(append(binary.BigEndian.AppendUint32(make([]byte, 4), uint32(len(b))), b...))
	return err
}

// framed makes each write a frame.
type framed struct{ w io.Writer }

func (f framed) Write(b []byte) (int, error) {
	if len(b) == 0 {
		return 0, nil
	}
	if _, err := f.w.Write(binary.BigEndian.AppendUint32(nil, uint32(len(b)))); err != nil {
		return 0, err
	}
	return f.w.Write(b)
}

// ReceiveMemory is the NodeOptions.Read of what SendMemory writes. It reads no further.
func ReceiveMemory(r io.Reader) func(context.Context, io.Writer) (Shard, error) {
	return func(_ context.Context, w io.Writer) (found Shard, err error) {
		in := bufio.NewReader(r)
		for {
			n, err := frameLength(in)
			if err != nil {
				return found, err
			}
			if n == 0 {
				break
			}
			if _, err := io.CopyN(w, in, n); err != nil {
				return found, fmt.Errorf("read the node's data: %w", err)
			}
		}
		n, err := frameLength(in)
		if err != nil {
			return found, err
		}
		b := make([]byte, n)
		if _, err := io.ReadFull(in, b); err != nil {
			return found, fmt.Errorf("read the node's data: %w", err)
		}
		return found, json.Unmarshal(b, &found)
	}
}

func frameLength(r io.Reader) (int64, error) {
	var b [4]byte
	if _, err := io.ReadFull(r, b[:]); err != nil {
		return 0, fmt.Errorf("read the node's data: %w", err)
	}
	n := int64(binary.BigEndian.Uint32(b[:]))
	if n > maxFrame {
		return 0, fmt.Errorf("%w: oversized frame of %d bytes in the node's data", ErrDamaged, n)
	}
	return n, nil
}
