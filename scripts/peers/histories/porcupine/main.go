// Reads a history of a queue, stack or set from standard input, and prints Porcupine's verdict and the processor
// seconds of the check.
package main

import (
	"encoding/json"
	"fmt"
	"io"
	"log"
	"math"
	"os"
	"slices"
	"syscall"

	"github.com/anishathalye/porcupine"
)

type operation struct {
	Op     string
	Value  int
	Result json.RawMessage
	Invoke int64
	Return *int64

	// The result, decoded before the check. Elements are positive, so 0 stands for an empty object.
	element  int
	flag     bool
	elements []int
}

// An operation with an unknown outcome accepts any result. It returns last, so it can also take effect after all others.
func step(state, input, _ any) (bool, any) {
	held, op := state.([]int), input.(*operation)
	unknown := op.Return == nil
	switch op.Op {
	case "enqueue", "push":
		return true, append(slices.Clip(held), op.Value)
	case "dequeue", "pop":
		if len(held) == 0 {
			return unknown || op.element == 0, held
		}
		if op.Op == "dequeue" {
			return unknown || op.element == held[0], held[1:]
		}
		return unknown || op.element == held[len(held)-1], held[:len(held)-1]
	case "read":
		return slices.Equal(held, op.elements), held
	}
	position, found := slices.BinarySearch(held, op.Value)
	switch {
	case op.Op == "contains":
		return op.flag == found, held
	case op.Op == "add" && !found:
		return true, slices.Insert(slices.Clone(held), position, op.Value)
	case op.Op == "remove" && found:
		return true, slices.Delete(slices.Clone(held), position, position+1)
	}
	return true, held
}

func partitionByElement(history []porcupine.Operation) [][]porcupine.Operation {
	var parts [][]porcupine.Operation
	indices := map[int]int{}
	for _, entry := range history {
		element := entry.Input.(*operation).Value
		if _, found := indices[element]; !found {
			indices[element] = len(parts)
			parts = append(parts, nil)
		}
		parts[indices[element]] = append(parts[indices[element]], entry)
	}
	return parts
}

// FNV-1a over whole elements.
func hash(state any) uint64 {
	sum := uint64(14695981039346656037)
	for _, element := range state.([]int) {
		sum = (sum ^ uint64(element)) * 1099511628211
	}
	return sum
}

func must(err error) {
	if err != nil {
		log.Fatal(err)
	}
}

func processorSeconds() float64 {
	var usage syscall.Rusage
	must(syscall.Getrusage(syscall.RUSAGE_SELF, &usage))
	return float64(usage.Utime.Nano()+usage.Stime.Nano()) / 1e9
}

func main() {
	decoder := json.NewDecoder(os.Stdin)
	var header struct{ Model string }
	must(decoder.Decode(&header))
	var history []porcupine.Operation
	hasReads := false
	for {
		op := new(operation)
		err := decoder.Decode(op)
		if err == io.EOF {
			break
		}
		must(err)
		switch op.Op {
		case "dequeue", "pop":
			must(json.Unmarshal(op.Result, &op.element))
		case "contains":
			must(json.Unmarshal(op.Result, &op.flag))
		case "read":
			must(json.Unmarshal(op.Result, &op.elements))
			hasReads = true
		}
		end := int64(math.MaxInt64)
		if op.Return != nil {
			end = *op.Return
		} else if op.Op == "contains" || op.Op == "read" {
			continue
		}
		history = append(history, porcupine.Operation{Input: op, Call: op.Invoke, Return: end})
	}
	model := porcupine.Model{
		Init:  func() any { return []int{} },
		Step:  step,
		Equal: func(one, other any) bool { return slices.Equal(one.([]int), other.([]int)) },
		Hash:  hash,
	}
	if header.Model == "set" && !hasReads {
		model.Partition = partitionByElement
	}
	start := processorSeconds()
	verdict := "violation"
	if porcupine.CheckOperations(model, history) {
		verdict = "ok"
	}
	fmt.Println(verdict, processorSeconds()-start)
}
