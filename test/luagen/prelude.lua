collectgarbage("stop")
local trace, kept, fuel = {}, {}, 30
local function show(v, depth)
  local t = type(v)
  if t == "number" then return string.format("%.17g", v) end
  if t == "string" then return "'" .. v .. "'" end
  if t == "boolean" then return tostring(v) end
  if t ~= "table" or depth == 0 then return t end
  local parts = {"#" .. #v}
  for k, e in next, v do parts[#parts + 1] = show(k, 0) .. "=" .. show(e, depth - 1) end
  return "{" .. table.concat(parts, " ") .. "}"
end
local function emit(...)
  local parts = {...}
  for i = 1, select("#", ...) do parts[i] = show(parts[i], 2) end
  trace[#trace + 1] = table.concat(parts, ", ")
  return ...
end
local function spent() fuel = fuel - 1 return fuel < 0 end
local function keep(f) kept[#kept % 8 + 1] = f end
local function section(id, f, ...)
  fuel = 30
  emit("section", id, pcall(f, ...))
  local later = kept
  kept, fuel = {}, 20
  for i = 1, #later do emit(pcall(later[i], i, 2, 3)) end
end
local function num(v) return type(v) == "number" and v or #type(v) end
local function int(v) return type(v) == "number" and v > -12 and v < 12 and math.floor(v) or 2 end
local function cut(v) return type(v) == "string" and v:sub(-20) or type(v) == "number" and v or type(v) end
local function short(t) return #t < 200 and t or {} end
local meta = {__index = {z = 9, m = function(self, n) return self.x, n end}}
for e in ("add sub mul div mod pow unm concat eq lt le call"):gmatch("%a+") do
  meta["__" .. e] = function(l, r) emit(e, cut(l), cut(r)) return #trace % 3 > 0 and #e or e ~= "lt" and 0 end
end
local a, b, s, v, t, bag = 3, 7.5, "key", false, {10, 20, 30, x = 1, y = 2}, {1, "two", {3}}
local o = setmetatable({x = 4, y = 5}, meta)
o.next = setmetatable({x = 6, y = 0, next = o}, meta)
local f = function(n, ...) return n or 1, ... end
local co = coroutine.create(function(n) while true do n = coroutine.yield(n) end end)
