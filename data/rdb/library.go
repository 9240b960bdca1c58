package rdb

import (
	"bytes"
	"encoding/binary"
	"fmt"

	"github.com/redoubtdb/redoubt/data/library"
)

func (e *encoder) libraries(all *library.Set) {
	for _, code := range all.All() {
		e.out.byte(opFunction)
		e.out.str([]byte(code))
	}
}

// readLibrary reads the record of a library behind its first byte.
func readLibrary(in *input, op byte, maxString uint64) (name, code string, err error) {
	if op == opFunctionOld {
		if code, err = oldLibrary(in, maxString); err != nil {
			return "", "", err
		}
	} else {
		b, err := in.str(maxString)
		if err != nil {
			return "", "", err
		}
		code = string(b)
	}
	h, err := library.Parse(code)
	if err != nil {
		return "", "", fmt.Errorf("%w: it holds a function library that redoubt cannot load: %w", ErrUnsupported, err)
	}
	return h.Name, code, nil
}

// oldLibrary is the source of a library whose name was kept beside it, as it is written now.
func oldLibrary(in *input, maxString uint64) (code string, err error) {
	var parts [4]string // name, engine, description, source
	for i := range parts {
		if i == 2 {
			if described, err := in.length(); err != nil {
				return "", err
			} else if described == 0 {
				continue
			}
		}
		b, err := in.str(maxString)
		if err != nil {
			return "", err
		}
		parts[i] = string(b)
	}
	return fmt.Sprintf("#!%s name=%s\n%s", parts[1], parts[0], parts[3]), nil
}

// DumpLibraries is the answer of FUNCTION DUMP.
func DumpLibraries(all *library.Set) []byte {
	var b bytes.Buffer
	e := &encoder{out: newOutput(&b)}
	e.libraries(all)
	e.out.bytes(binary.LittleEndian.AppendUint16(nil, Version))
	_ = e.out.flush() // into memory
	return binary.LittleEndian.AppendUint64(b.Bytes(), e.out.crc)
}

// RestoreLibraries calls fn for each library of what FUNCTION DUMP has answered, here or in Redis.
//
// Errors: ErrBadDump when version or checksum are not right, a library.Error when it holds anything
// else or what cannot be a library, ErrCorrupt, or what fn returned.
func RestoreLibraries(dump []byte, fn func(name, code string) error) error {
	body, err := dumpBody(dump)
	if err != nil {
		return err
	}
	in := &input{r: bytes.NewReader(nil), buf: body, end: len(body), size: int64(len(body))}
	for in.offset() < in.size {
		op, err := in.byte()
		if err != nil {
			return err
		}
		if op != opFunction && op != opFunctionOld {
			return library.Error("given type is not a function")
		}
		name, code, err := readLibrary(in, op, DefaultMaxString)
		if err != nil {
			return err
		}
		if err := fn(name, code); err != nil {
			return err
		}
	}
	return nil
}

// PortableLibraries is a dump that RestoreLibraries has taken, with the version that every node reads.
// Libraries are the same in all versions.
func PortableLibraries(dump []byte) []byte { return withVersion(dump, Version) }
