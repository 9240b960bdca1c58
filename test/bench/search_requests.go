package main

import (
	"encoding/binary"
	"fmt"
	"math"
	"strings"
)

// searchQueries are FT.SEARCH's arguments after the index. Each returns ten documents.
var searchQueries = [][]string{
	{"@tag:{t7}"},
	{"@n:[250000 750000]"},
	{"@n:[250000 750000]", "SORTBY", "n", "DESC"},
	{"@tag:{t7}", "SORTBY", "n"},
	{"@tag:{t7} @n:[250000 750000]"},
	{"w100 w3"},
	{"w3|w10|w100|w1000"},
}

// A searchRequest is one row of the search benchmark.
type searchRequest struct {
	name     string
	args     []string
	elements int // of its reply
}

func (r searchRequest) send(c *caller) error {
	reply, err := c.call(r.args...)
	if err == nil && len(reply.List) < r.elements {
		err = fmt.Errorf("%s: the reply has %d elements, want %d", r.name, len(reply.List), r.elements)
	}
	return err
}

// searchRequests returns the rows. quick omits searchQueries.
func searchRequests(quick bool) (all []searchRequest) {
	const tenDocuments, tenRows = 21, 11
	query := func(command string, elements int, q ...string) searchRequest {
		return searchRequest{"`" + strings.Join(q, " ") + "`", append([]string{command, "docs"}, q...), elements}
	}
	if !quick {
		for _, q := range searchQueries {
			all = append(all, query("FT.SEARCH", 1, q...)) // a small index has fewer matches
		}
	}
	const inRange = "@tag:{owner} @v:[VECTOR_RANGE 0.4 $q]"
	return append(all,
		query("FT.SEARCH", tenDocuments, "w3"),
		query("FT.SEARCH", tenDocuments, `@tag:{owner} "w1 w2"`),
		searchRequest{"`" + inRange + "`", []string{"FT.SEARCH", "points", inRange, "PARAMS", "2", "q", planeVector(0.5, 0.5), "DIALECT", "2"}, tenDocuments},
		query("FT.AGGREGATE", tenRows, "*", "LOAD", "1", "@tag", "LIMIT", "0", "10"),
		searchRequest{"`JSON.ARRAPPEND` to an array that is not indexed", []string{"JSON.ARRAPPEND", "json", "$.log", `"a line"`}, 1},
		searchRequest{"`JSON.ARRAPPEND` to the indexed lines", []string{"JSON.ARRAPPEND", "json", "$.lines", `"a line"`}, 1},
	)
}

func planeVector(x, y float32) string {
	return string(binary.LittleEndian.AppendUint32(binary.LittleEndian.AppendUint32(nil, math.Float32bits(x)), math.Float32bits(y)))
}

// addSideIndexes creates the indexes of vectors and of the JSON document, given the number of hashes.
func (c *caller) addSideIndexes(n int) error {
	const mostLines = 40_000
	for _, request := range [][]string{
		{"JSON.SET", "json", "$", `{"log":[],"lines":[` + strings.Repeat(`"one line of five words",`, min(n/100, mostLines)) + `"end"]}`},
		strings.Fields("FT.CREATE lines ON JSON PREFIX 1 json SCHEMA $.lines[*] AS lines TEXT"),
		strings.Fields("FT.CREATE points PREFIX 1 doc: SCHEMA tag TAG v VECTOR FLAT 6 TYPE FLOAT32 DIM 2 DISTANCE_METRIC L2"),
	} {
		if _, err := c.call(request...); err != nil {
			return err
		}
	}
	if err := c.awaitDocuments("lines", 1); err != nil {
		return err
	}
	return c.awaitDocuments("points", n)
}
