package main

import (
	"context"
	"fmt"
	"time"

	"github.com/redis/go-redis/v9"
)

// luaLoad is a script that is called repeatedly. It returns a string that depends on all of its work.
type luaLoad struct {
	name, source string
	keys         int // strings that it gets as KEYS
}

var luaLoads = []luaLoad{
	{name: "arithmetic loop", source: `
local sum = 0
for i = 1, 100000 do
  sum = sum + i * 2 - i % 7 + i / 4
end
return tostring(sum)`},

	{name: "function calls, table and string work", source: `
local function fib(n)
  if n < 2 then return n end
  return fib(n - 1) + fib(n - 2)
end
local function newUser(i)
  return {id = i, name = 'user:' .. i, score = i * 7919 % 1009}
end
local users, byName, lines, total = {}, {}, {}, 0
for i = 1, 200 do
  local user = newUser(i)
  table.insert(users, user)
  byName[user.name] = user
end
table.sort(users, function(a, b) return a.score < b.score end)
for _, user in ipairs(users) do
  lines[#lines + 1] = string.format('%s=%d', user.name:upper(), user.score)
end
for name, user in pairs(byName) do
  total = total + user.score + tonumber(name:match('%d+')) + #name:sub(2, -2)
end
local text, replaced = table.concat(lines, ','):gsub('USER', 'u')
return table.concat({fib(15), total, replaced, text}, ' ')`},

	{name: "cjson and cmsgpack round trip", source: `
local order = {id = 482113, customer = {name = 'Ada "A." Lovelace', email = 'ada@example.com'}, paid = true, items = {}}
for i = 1, 10 do
  order.items[i] = {sku = 'sku-' .. i, quantity = i, price = i + 0.25, tags = {'new', 'sale'}}
end
local size = 0
for _ = 1, 10 do
  local json = cjson.encode(order)
  local packed = cmsgpack.pack(cjson.decode(json))
  order = cmsgpack.unpack(packed)
  size = size + #json + #packed
end
local last = order.items[10]
return table.concat({size, order.id, order.customer.name, tostring(order.paid), last.sku, last.price, last.tags[2]}, ' ')`},

	{name: "20 `redis.call('GET')`", keys: 20, source: `
local size, value = 0, nil
for i = 1, #KEYS do
  value = redis.call('GET', KEYS[i])
  size = size + #value
end
return size .. ' ' .. value`},
}

// scriptPipeline is large enough that system calls are a small part of a script's time.
const scriptPipeline = 16

func (b *bencher) luaWorkload(l luaLoad) timedWorkload {
	return timedWorkload{l.name, func(ctx context.Context, s timedServer) (sample, string, error) {
		keys := make([]string, l.keys)
		for i := range keys {
			keys[i] = fmt.Sprintf("key:%012d", i)
			if err := s.client.Set(ctx, keys[i], fmt.Sprintf("%0*d", b.size, i), 0).Err(); err != nil {
				return sample{}, "", err
			}
		}
		want, err := s.client.Eval(ctx, l.source, keys).Text()
		if err != nil {
			return sample{}, "", err
		}
		sha := redis.NewScript(l.source).Hash()
		before, err := s.front.CPU()
		if err != nil {
			return sample{}, "", err
		}
		calls := 0
		for began := time.Now(); calls == 0 || !b.enough(calls, time.Since(began)); calls += scriptPipeline {
			if err := evalPipeline(ctx, s.client, sha, keys, want); err != nil {
				return sample{}, "", err
			}
		}
		after, err := s.front.CPU()
		return sample{Requests: calls, ServerCPU: (after - before) / time.Duration(calls)}, want, err
	}}
}

// enough reports whether a measurement has reached -requests or, without that, -seconds.
func (b *bencher) enough(calls int, took time.Duration) bool {
	if b.requests > 0 {
		return calls >= b.requests
	}
	return took.Seconds() >= b.seconds
}

// evalPipeline sends one pipeline of EVALSHA and checks every reply.
func evalPipeline(ctx context.Context, client *redis.Client, sha string, keys []string, want string) error {
	p := client.Pipeline()
	var calls [scriptPipeline]*redis.Cmd
	for i := range calls {
		calls[i] = p.EvalSha(ctx, sha, keys)
	}
	if _, err := p.Exec(ctx); err != nil {
		return err
	}
	for _, call := range calls {
		if got := call.Val(); got != want {
			return fmt.Errorf("the script returned %q, and %q before", got, want)
		}
	}
	return nil
}
