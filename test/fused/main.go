// Command fused fails if a linux/arm64 program has a fused multiply-add in a file that allowed.txt does not list:
//
//	go run ./test/fused bin/arm64/redoubt
//
// Go compiles x*y + z to one instruction on arm64, which rounds once where amd64 rounds twice.
// Writing float64(x*y) + z prevents that.
package main

import (
	"debug/elf"
	"debug/gosym"
	_ "embed"
	"encoding/binary"
	"fmt"
	"log"
	"os"
	"slices"
	"strings"
)

//go:embed allowed.txt
var allowed string

func main() {
	log.SetFlags(0)
	if len(os.Args) != 2 {
		log.Fatal("usage: fused PROGRAM")
	}
	lines, err := fusedLines(os.Args[1])
	if err != nil {
		log.Fatal(err)
	}
	if problems := compare(lines, allowed); len(problems) > 0 {
		log.Fatalf("%s\nConvert the product with float64(), or update test/fused/allowed.txt.", strings.Join(problems, "\n"))
	}
	fmt.Printf("all %d lines with a fused multiply-add are accounted for\n", len(lines))
}

// isFused matches FMADD, FMSUB, FNMADD and FNMSUB of both precisions. The compiler emits no vector forms.
func isFused(instruction uint32) bool { return instruction&0xff800000 == 0x1f000000 }

// fusedLines returns FILE:LINE for each such instruction of a program that was built with -trimpath.
func fusedLines(program string) (lines []string, _ error) {
	f, err := elf.Open(program)
	if err != nil {
		return nil, err
	}
	defer f.Close()
	text, positions := f.Section(".text"), f.Section(".gopclntab")
	if f.Machine != elf.EM_AARCH64 || text == nil || positions == nil {
		return nil, fmt.Errorf("%s is no Go program for arm64", program)
	}
	code, err := text.Data()
	if err != nil {
		return nil, err
	}
	data, err := positions.Data()
	if err != nil {
		return nil, err
	}
	table, err := gosym.NewTable(nil, gosym.NewLineTable(data, text.Addr))
	if err != nil {
		return nil, err
	}
	for at := 0; at+4 <= len(code); at += 4 {
		if isFused(binary.LittleEndian.Uint32(code[at:])) {
			file, line, _ := table.PCToLine(text.Addr + uint64(at))
			lines = append(lines, fmt.Sprint(strings.TrimPrefix(file, "github.com/redoubtdb/redoubt/"), ":", line))
		}
	}
	slices.Sort(lines)
	return slices.Compact(lines), nil
}

// compare also reports an entry without a match, so a scan that finds nothing fails.
func compare(lines []string, list string) (problems []string) {
	rest := slices.Clone(lines)
	for entry := range strings.Lines(list) {
		if entry = strings.TrimSpace(entry); entry == "" || entry[0] == '#' {
			continue
		}
		before := len(rest)
		if rest = slices.DeleteFunc(rest, func(line string) bool { return strings.HasPrefix(line, entry) }); len(rest) == before {
			problems = append(problems, entry+": listed, but has no fused multiply-add")
		}
	}
	for _, line := range rest {
		problems = append(problems, line+": fused multiply-add")
	}
	return problems
}
