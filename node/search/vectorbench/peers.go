package main

import (
	"context"
	_ "embed"
	"encoding/json"
	"fmt"
	"io"
	"os"
	"os/exec"
	"strconv"
)

//go:embed peers.py
var peersScript string

// peers is the process that runs hnswlib and faiss.
type peers struct {
	cmd     *exec.Cmd
	in      io.WriteCloser
	out     *json.Decoder
	dataset string
}

// A request applies an operation to the vectors from From to before To.
type request struct {
	Op           string // add, graph or flat
	From, To, EF int
}

// A sample is the CPU time of an operation, and the neighbors that it found for each query.
type sample struct {
	Seconds float64
	IDs     [][]uint32
	Faiss   string // its version and instruction set
}

func startPeers(ctx context.Context, python string, data []byte, count int) (*peers, error) {
	file, err := os.CreateTemp("", "vectors-")
	if err != nil {
		return nil, err
	}
	defer file.Close()
	p := &peers{dataset: file.Name(), cmd: exec.CommandContext(ctx, python, "-c", peersScript, file.Name())}
	for _, n := range []int{dim, count, m, efConstruction, k} {
		p.cmd.Args = append(p.cmd.Args, strconv.Itoa(n))
	}
	p.cmd.Env, p.cmd.Stderr = append(os.Environ(), "OMP_NUM_THREADS=1", "OPENBLAS_NUM_THREADS=1"), os.Stderr
	if _, err = file.Write(data); err == nil {
		err = p.start()
	}
	if err != nil {
		os.Remove(p.dataset)
		return nil, err
	}
	return p, nil
}

func (p *peers) start() (err error) {
	if p.in, err = p.cmd.StdinPipe(); err != nil {
		return err
	}
	out, err := p.cmd.StdoutPipe()
	if err != nil {
		return err
	}
	p.out = json.NewDecoder(out)
	return p.cmd.Start()
}

func (p *peers) do(r request) (s sample, err error) {
	if err = json.NewEncoder(p.in).Encode(r); err == nil {
		err = p.out.Decode(&s)
	}
	if err != nil {
		return s, fmt.Errorf("hnswlib and faiss: %w", err)
	}
	return s, nil
}

func (p *peers) close() {
	p.in.Close()
	_ = p.cmd.Wait() // do has reported any failure that matters
	os.Remove(p.dataset)
}
