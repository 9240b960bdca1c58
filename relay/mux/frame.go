package mux

import (
	"encoding/binary"
	"errors"
	"fmt"
)

type kind byte

const (
	kindData      kind = iota // bytes of a stream
	kindOpen                  // a new stream
	kindCredit                // the peer may send so many more bytes
	kindFinish                // the sender writes no more to the stream
	kindClose                 // it neither writes nor reads
	kindHeartbeat             // with a stream number, it is a probe or its answer
	kindGoodbye               // the link's last frame; the receiver closes the connection
)

const headSize = 9

var errProtocol = errors.New("mux: protocol violation")

// frame is a frame, or a part of a data frame.
type frame struct {
	kind   kind
	stream uint32
	size   int
	data   []byte
}

func (f frame) appendTo(b []byte) []byte {
	b = binary.BigEndian.AppendUint32(append(b, byte(f.kind)), f.stream)
	return append(binary.BigEndian.AppendUint32(b, uint32(f.size)), f.data...)
}

// decoder splits a link's input into frames. It buffers no data. The zero value is at the start of a link.
type decoder struct {
	head [headSize]byte
	have int // bytes of head
	left int // bytes that remain of the current data frame
}

// decode takes the link's next bytes. It passes on data as it arrives, so one frame may become several.
func (d *decoder) decode(b []byte, handle func(frame) error) error {
	for len(b) > 0 {
		if d.left == 0 {
			n := copy(d.head[d.have:], b)
			if d.have, b = (d.have+n)%headSize, b[n:]; d.have > 0 {
				break
			}
		}
		size := binary.BigEndian.Uint32(d.head[5:])
		f := frame{kind: kind(d.head[0]), stream: binary.BigEndian.Uint32(d.head[1:]), size: int(size)}
		switch {
		case d.left > 0:
			f.size = min(d.left, len(b))
			f.data, b, d.left = b[:f.size], b[f.size:], d.left-f.size
		case f.kind > kindGoodbye || size > maxWindow || (size > 0) != (f.kind == kindData || f.kind == kindCredit):
			return fmt.Errorf("%w: a frame of kind %d and size %d", errProtocol, f.kind, size)
		case f.kind == kindData:
			d.left = f.size
			continue
		}
		if err := handle(f); err != nil {
			return err
		}
	}
	return nil
}
