package translate

import (
	"bytes"
	"slices"
	"strconv"

	"github.com/redoubtdb/redoubt/data/command"
	"github.com/redoubtdb/redoubt/internal/resp"
)

// plainScores returns a sorted set's effect with its scores, bounds and weights in decimal notation. The log has the
// client's spelling, and Valkey refuses some that Redis accepts, such as 0x10.
func plainScores(name string, args [][]byte) [][]byte {
	from, to, step := 2, len(args), 1
	switch name {
	case "zadd":
		step = 2
	case "zunionstore", "zinterstore":
		from = 3 + number(args[2])
	case "zrangestore":
		if !slices.ContainsFunc(args[5:], func(a []byte) bool { return command.EqualFold(a, "BYSCORE") }) {
			return args
		}
		from, to = 3, 5
	}
	args = slices.Clone(args)
	for i := from; i < to; i += step {
		args[i] = plainScore(args[i])
	}
	return args
}

// plainScore leaves integers and keywords as they are.
func plainScore(arg []byte) (plain []byte) {
	text, exclusive := bytes.CutPrefix(arg, []byte("("))
	score, ok := resp.ParseLooseDouble(text)
	if _, integer := resp.ParseInt(text); integer || !ok {
		return arg
	}
	if exclusive {
		plain = []byte("(")
	}
	return bytes.ToLower(strconv.AppendFloat(plain, score, 'g', -1, 64))
}
