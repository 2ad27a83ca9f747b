// The vector kernel as one translation unit, so that the compiler can inline across its parts. kernel.ts documents the
// exported functions.
#include "layout.h"

#include "codes.h"

#include "traversal.h"

#include "linking.h"
