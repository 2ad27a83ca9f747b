// Command check decides with Porcupine whether a history is linearizable. It shares no code with Holdfast.
//
// Usage: check HISTORY PICTURE. HISTORY has one operation on each line, as test/chaos/load/history.ts writes it. The
// decision goes to standard output as JSON. PICTURE receives Porcupine's page for the first object that fails.
package main

import (
	"bufio"
	"encoding/json"
	"fmt"
	"io"
	"log"
	"math"
	"os"
	"slices"
	"time"

	"github.com/anishathalye/porcupine"
)

const timeoutPerObject = time.Minute

type operation struct {
	Object string
	Client int
	Name   string
	Args   []int
	// Result is nil if the client got no reply. The operation may then take effect at any later time, or never.
	Result  []int
	StartUs int64
	EndUs   int64
}

type decision struct {
	Objects    int      `json:"objects"`
	Operations int      `json:"operations"`
	Illegal    []string `json:"illegal"`
	Undecided  []string `json:"undecided"`
}

var model = porcupine.Model{
	Init: func() any { return []int{} },
	Step: func(state, input, _ any) (bool, any) {
		op := input.(*operation)
		next, expected := apply(state.([]int), op.Name, op.Args)
		return op.Result == nil || slices.Equal(op.Result, expected), next
	},
	Equal: func(a, b any) bool { return slices.Equal(a.([]int), b.([]int)) },
	DescribeOperation: func(input, _ any) string {
		op := input.(*operation)
		if op.Result == nil {
			return fmt.Sprintf("%s %v: no reply", op.Name, op.Args)
		}
		return fmt.Sprintf("%s %v: %v", op.Name, op.Args, op.Result)
	},
}

// read returns the operations of each object, and the objects in the order of their first operation.
func read(input io.Reader) (map[string][]*operation, []string) {
	histories, objects := map[string][]*operation{}, []string{}
	for decoder := json.NewDecoder(bufio.NewReader(input)); ; {
		op := &operation{}
		if err := decoder.Decode(op); err == io.EOF {
			return histories, objects
		} else if err != nil {
			log.Fatal(err)
		}
		if histories[op.Object] == nil {
			objects = append(objects, op.Object)
		}
		histories[op.Object] = append(histories[op.Object], op)
	}
}

func convert(history []*operation) []porcupine.Operation {
	converted := make([]porcupine.Operation, len(history))
	for i, op := range history {
		converted[i] = porcupine.Operation{ClientId: op.Client, Input: op, Call: op.StartUs, Return: op.EndUs}
		if op.Result == nil {
			converted[i].Return = math.MaxInt64 / 2
		}
	}
	return converted
}

func main() {
	if len(os.Args) != 3 {
		log.Fatal("usage: check HISTORY PICTURE")
	}
	file, err := os.Open(os.Args[1])
	if err != nil {
		log.Fatal(err)
	}
	histories, objects := read(file)
	result := decision{Objects: len(objects), Illegal: []string{}, Undecided: []string{}}
	for _, object := range objects {
		history := convert(histories[object])
		result.Operations += len(history)
		switch porcupine.CheckOperationsTimeout(model, history, timeoutPerObject) {
		case porcupine.Unknown:
			result.Undecided = append(result.Undecided, object)
		case porcupine.Illegal:
			if len(result.Illegal) == 0 {
				_, info := porcupine.CheckOperationsVerbose(model, history, timeoutPerObject)
				if err := porcupine.VisualizePath(model, info, os.Args[2]); err != nil {
					log.Fatal(err)
				}
			}
			result.Illegal = append(result.Illegal, object)
		}
	}
	if err := json.NewEncoder(os.Stdout).Encode(result); err != nil {
		log.Fatal(err)
	}
}
