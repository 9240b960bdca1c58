package commandtest

import (
	"bytes"
	"strconv"

	"github.com/redoubtdb/redoubt/internal/resp"
)

// Doubles rewrites the doubles of a reply as redis-server 7.2 prints them: 7.0 takes up to 17 digits.
// Whatever looks like one is rewritten, so a reply is compared with another one that was treated likewise.
func Doubles(reply []byte) []byte {
	out := make([]byte, 0, len(reply))
	for rest := reply; len(rest) > 0; {
		line, after, ok := bytes.Cut(rest, []byte("\r\n"))
		if !ok {
			return append(out, rest...)
		}
		rest = after
		n, err := strconv.Atoi(string(line[min(1, len(line)):]))
		switch {
		case line[0] == ',':
			out = append(append(append(out, ','), double(line[1:])...), "\r\n"...)
		case line[0] == '$' && err == nil && n >= 0 && n+2 <= len(rest):
			text := double(rest[:n])
			out = append(append(strconv.AppendInt(append(out, '$'), int64(len(text)), 10), "\r\n"...), text...)
			out, rest = append(out, "\r\n"...), rest[n+2:]
		default:
			out = append(append(out, line...), "\r\n"...)
		}
	}
	return out
}

func double(text []byte) []byte {
	if f, ok := resp.ParseDouble(text); ok && bytes.Equal(resp.AppendDouble17(nil, f), text) {
		return resp.AppendDouble(nil, f)
	}
	return text
}
