package translate

import (
	"github.com/redoubtdb/redoubt/data/command"
	"github.com/redoubtdb/redoubt/wal"
)

// trimsAcked reports whether an effect of XADD or XTRIM has the form: key MAXLEN = length ACKED.
func trimsAcked(args [][]byte) bool {
	return len(args) > 5 && command.EqualFold(args[2], "MAXLEN") && command.EqualFold(args[5], "ACKED")
}

// finishTrim follows such an effect. In the log, it means that the oldest acknowledged entries are removed until that
// length is reached. Redis can stop earlier, at the end of a block. MINID does not depend on blocks, but only the
// replica has the entries from which to find the ID.
func finishTrim(f wal.Effect) wal.Effect {
	return wal.Effect{DB: f.DB, Args: [][]byte{[]byte("EVAL"), []byte(finishTrimScript), []byte("1"), f.Args[1], f.Args[4]}}
}

const finishTrimScript = `
local key, length = KEYS[1], tonumber(ARGV[1])
local excess = redis.call('XLEN', key) - length
if excess == 0 then return end
local groups = redis.call('XINFO', 'GROUPS', key)
local function pending(id)
  for _, group in ipairs(groups) do
    if #redis.call('XPENDING', key, group[2], id, id, 1) > 0 then return true end
  end
end
local entry = redis.call('XRANGE', key, '-', '+', 'COUNT', 1)[1]
while entry and excess > 0 do
  if not pending(entry[1]) then excess = excess - 1 end
  entry = redis.call('XRANGE', key, entry[1], '+', 'COUNT', 2)[2]
end
redis.call('XTRIM', key, entry and 'MINID' or 'MAXLEN', entry and entry[1] or 0, 'ACKED')
if redis.call('XLEN', key) ~= length then return redis.error_reply('ERR a trim with ACKED has left another length') end`
