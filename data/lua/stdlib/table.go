package stdlib

import "github.com/redoubtdb/redoubt/data/lua"

func openTable(l *lua.Thread) *lua.Table {
	return NewLibrary(l, []Entry{
		{"concat", concat}, {"foreach", foreach}, {"foreachi", foreachIndex},
		{"getn", func(l *lua.Thread) int { return l.Return(lua.Int(l.CheckTable(1).Len())) }},
		{"maxn", maxN}, {"insert", insert}, {"remove", remove},
		{"setn", func(l *lua.Thread) int { l.CheckTable(1); l.Errorf("'setn' is obsolete"); return 0 }},
		{"sort", sort},
	}...)
}

func maxN(l *lua.Thread) int {
	t, most := l.CheckTable(1), 0.0
	l.Work(t.Slots())
	for key, _, at := t.Entry(0); at != 0; key, _, at = t.Entry(at) {
		if key.IsNumber() && key.Float() > most {
			most = key.Float()
		}
	}
	return l.Return(lua.Number(most))
}

func concat(l *lua.Thread) int {
	separator := l.OptString(2, "")
	t := l.CheckTable(1)
	from := l.OptInt(3, 1)
	to := l.OptInt(4, t.Len())
	b := l.NewBuffer()
	for i := from; i <= to; i++ {
		v := t.GetInt(i)
		if !v.IsText() {
			l.Errorf("invalid value (%v) at index %d in table for 'concat'", v.Type(), i)
		}
		l.Work(4)
		if b.WriteText(v); i < to {
			b.Write(separator)
		}
	}
	return l.Return(b.Value())
}

func insert(l *lua.Thread) int {
	t := l.CheckTable(1)
	at := t.Len() + 1
	switch l.Top() {
	case 2:
	case 3:
		end := at
		at = l.CheckInt(2)
		if array := t.Array(); at >= 1 && at < end && end <= len(array) && !t.ReadOnly {
			l.Work(end - at)
			copy(array[at:end], array[at-1:])
			break
		}
		for i := end; i > at; i-- {
			l.Work(4)
			t.SetInt(l, i, t.GetInt(i-1))
		}
	default:
		l.Errorf("wrong number of arguments to 'insert'")
	}
	t.SetInt(l, at, l.Arg(l.Top()))
	return 0
}

func remove(l *lua.Thread) int {
	t := l.CheckTable(1)
	end := t.Len()
	at := l.OptInt(2, end)
	if at < 1 || at > end {
		return 0
	}
	l.Push(t.GetInt(at))
	if array := t.Array(); end <= len(array) && !t.ReadOnly {
		l.Work(end - at)
		copy(array[at-1:], array[at:end])
	} else {
		for i := at; i < end; i++ {
			l.Work(4)
			t.SetInt(l, i, t.GetInt(i+1))
		}
	}
	t.SetInt(l, end, lua.Nil)
	return 1
}

func foreach(l *lua.Thread) int {
	t, fn := l.CheckTable(1), l.CheckFunction(2)
	for key, value := t.Next(l, lua.Nil); !key.IsNil(); key, value = t.Next(l, key) {
		if result := l.Call1(fn, key, value); !result.IsNil() {
			return l.Return(result)
		}
	}
	return 0
}

func foreachIndex(l *lua.Thread) int {
	t, fn := l.CheckTable(1), l.CheckFunction(2)
	for i := range t.Len() {
		if result := l.Call1(fn, lua.Int(i+1), t.GetInt(i+1)); !result.IsNil() {
			return l.Return(result)
		}
	}
	return 0
}
