;; The loops of `line-ends.ts`, which holds what this compiles to; its test prints the new bytes when the two differ.
;; All look at whole blocks of 16 bytes, from $at on, that end at $to or before.
(module
  (memory (export "memory") 5 5)

  ;; How many line feeds they hold.
  (func (export "countLineFeeds") (param $at i32) (param $to i32) (result i32)
    (local $count i32)
    (block $done
      (loop $next
        (br_if $done (i32.gt_u (i32.add (local.get $at) (i32.const 16)) (local.get $to)))
        (local.set $count
          (i32.add
            (local.get $count)
            (i32.popcnt (i8x16.bitmask (i8x16.eq (v128.load (local.get $at)) (i8x16.splat (i32.const 10)))))))
        (local.set $at (i32.add (local.get $at) (i32.const 16)))
        (br $next)))
    (local.get $count))

  ;; Where the first block begins in which a byte and the one behind it are odd: a CR and no LF, no CR and an LF, an LF and a dot.
  ;; Where none is, the end of the last block. The byte at $to is read, too.
  (func (export "firstOddBlock") (param $at i32) (param $to i32) (result i32)
    (local $bytes v128)
    (local $behind v128)
    (block $done
      (loop $next
        (br_if $done (i32.gt_u (i32.add (local.get $at) (i32.const 16)) (local.get $to)))
        (local.set $bytes (v128.load (local.get $at)))
        (local.set $behind (v128.load offset=1 (local.get $at)))
        (br_if $done
          (v128.any_true
            (v128.or
              (v128.xor
                (i8x16.eq (local.get $bytes) (i8x16.splat (i32.const 13)))
                (i8x16.eq (local.get $behind) (i8x16.splat (i32.const 10))))
              (v128.and
                (i8x16.eq (local.get $bytes) (i8x16.splat (i32.const 10)))
                (i8x16.eq (local.get $behind) (i8x16.splat (i32.const 46)))))))
        (local.set $at (i32.add (local.get $at) (i32.const 16)))
        (br $next)))
    (local.get $at))

  ;; As firstOddBlock, but it also stops before a line can exceed $lineBytes. The line at $at exceeds them with the byte at $limit.
  (func (export "firstOddOrLongBlock") (param $at i32) (param $to i32) (param $limit i32) (param $lineBytes i32) (result i32)
    (local $bytes v128)
    (local $behind v128)
    (local $lineFeeds v128)
    (local $end i32)
    (block $done
      (loop $next
        (local.set $end (i32.add (local.get $at) (i32.const 16)))
        (br_if $done (i32.gt_u (local.get $end) (local.get $to)))
        (br_if $done (i32.ge_s (local.get $end) (local.get $limit)))
        (local.set $bytes (v128.load (local.get $at)))
        (local.set $behind (v128.load offset=1 (local.get $at)))
        (local.set $lineFeeds (i8x16.eq (local.get $bytes) (i8x16.splat (i32.const 10))))
        (br_if $done
          (v128.any_true
            (v128.or
              (v128.xor
                (i8x16.eq (local.get $bytes) (i8x16.splat (i32.const 13)))
                (i8x16.eq (local.get $behind) (i8x16.splat (i32.const 10))))
              (v128.and (local.get $lineFeeds) (i8x16.eq (local.get $behind) (i8x16.splat (i32.const 46)))))))
        (local.set $limit
          (select
            (i32.add (local.get $at) (local.get $lineBytes))
            (local.get $limit)
            (v128.any_true (local.get $lineFeeds))))
        (local.set $at (local.get $end))
        (br $next)))
    (local.get $at)))
