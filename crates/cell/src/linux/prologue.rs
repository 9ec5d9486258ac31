//! Finds x86-64 functions whose first instructions can safely be moved elsewhere.
//!
//! Only a few common instructions are recognized. A function that starts in any other way is left alone.

/// The length of the jump that replaces a prologue.
pub(crate) const JUMP_LENGTH: usize = 5;

/// The first whole instructions of a function, at least [`JUMP_LENGTH`] bytes long.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) struct Prologue {
    /// The offset of the function in the code.
    pub(crate) offset: usize,
    pub(crate) length: usize,
    /// The last instruction, if it is a conditional jump. All other instructions are position-independent.
    pub(crate) branch: Option<Branch>,
}

/// A conditional jump.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) struct Branch {
    /// The offset of the instruction in the function.
    pub(crate) start: usize,
    /// The low four bits of the opcode.
    pub(crate) condition: u8,
    /// The offset of the destination in the code.
    pub(crate) target: usize,
}

/// Finds the functions of a Go program by the stack check with which they start.
pub(crate) fn find_in_go(code: &[u8]) -> Vec<Prologue> {
    const BELOW_OR_EQUAL: u8 = 6;
    let parse = |offset: usize| {
        let (length, distance) = match code[offset..] {
            // cmp rsp, [r14 + 16]; jbe
            [0x49, 0x3b, 0x66, 0x10, 0x76, distance, ..] => (6, Some((distance as i8).into())),
            [0x49, 0x3b, 0x66, 0x10, 0x0f, 0x86, a, b, c, d, ..] => {
                (10, Some(i32::from_le_bytes([a, b, c, d])))
            }
            // lea r12, [rsp - size]; cmp r12, [r14 + 16]
            [0x4c, 0x8d, 0x64, 0x24, _, 0x4d, 0x3b, 0x66, 0x10, ..] => (5, None),
            [0x4c, 0x8d, 0xa4, 0x24, _, _, _, _, 0x4d, 0x3b, 0x66, 0x10, ..] => (8, None),
            _ => return None,
        };
        let branch = match distance {
            Some(distance) => {
                let target = (offset + length).checked_add_signed(distance as isize)?;
                Some(Branch { start: 4, condition: BELOW_OR_EQUAL, target })
            }
            None => None,
        };
        Some(Prologue { offset, length, branch })
    };
    (0..code.len()).step_by(32).filter_map(parse).collect()
}

/// Returns the movable prologues among the functions at `offsets`, which must be ascending.
pub(crate) fn find_at(code: &[u8], offsets: impl Iterator<Item = usize>) -> Vec<Prologue> {
    let offsets: Vec<usize> = offsets.filter(|offset| *offset < code.len()).chain([code.len()]).collect();
    let jump_targets = rel32_jump_targets(code);
    let parse = |bounds: &[usize]| {
        let (offset, function) = (bounds[0], code.get(bounds[0]..bounds[1])?);
        let length = movable_length(function)?;
        let is_entered_midway = jump_targets.get(offset + 1..offset + JUMP_LENGTH)?.contains(&true)
            || has_short_jump_into(code, offset);
        (!is_entered_midway).then_some(Prologue { offset, length, branch: None })
    };
    offsets.windows(2).filter_map(parse).collect()
}

/// Returns the length of the instructions that a jump would replace, if they can be moved.
///
/// One of the instructions must extend the stack or be `endbr64`. That rules out the cold parts of functions,
/// which have their own unwind entries but may keep data in the flags or below the stack pointer.
fn movable_length(function: &[u8]) -> Option<usize> {
    let (mut length, mut has_frame_setup) = (0, false);
    while length < JUMP_LENGTH {
        let (size, is_frame_setup) = match *function.get(length..)? {
            [0x50..=0x57, ..] => (1, true),                                     // push
            [0x41, 0x50..=0x57, ..] => (2, true),                               // push
            [0x48, 0x83, 0xec, ..] | [0xf3, 0x0f, 0x1e, 0xfa, ..] => (4, true), // sub rsp, imm8; endbr64
            [0x48, 0x81, 0xec, ..] => (7, true),                                // sub rsp, imm32
            [0x40..=0x4f, ref rest @ ..] => (1 + simple_instruction_length(rest)?, false),
            ref rest => (simple_instruction_length(rest)?, false),
        };
        length += size;
        has_frame_setup |= is_frame_setup;
    }
    (has_frame_setup && length <= function.len()).then_some(length)
}

/// Returns the length of a `xor`, `test`, `mov` or `lea` without a prefix, unless it refers to `rip`.
fn simple_instruction_length(code: &[u8]) -> Option<usize> {
    let [0x31 | 0x85 | 0x89 | 0x8b | 0x8d, modrm, next, ..] = *code else { return None };
    let has_sib_byte = modrm & 7 == 4;
    let displacement = match modrm >> 6 {
        3 => return Some(2),
        0 if modrm & 7 == 5 => return None,
        0 if has_sib_byte && next & 7 == 5 => 4,
        0 => 0,
        1 => 1,
        _ => 4,
    };
    Some(2 + usize::from(has_sib_byte) + displacement)
}

/// Marks every offset that a jump with a 32-bit displacement may lead to. Instruction boundaries are unknown,
/// so all bytes that look like such a jump count.
fn rel32_jump_targets(code: &[u8]) -> Vec<bool> {
    let mut targets = vec![false; code.len()];
    for start in memchr::memchr2_iter(0xe9, 0x0f, code) {
        let (length, distance) = match code[start..] {
            [0xe9, a, b, c, d, ..] => (5, [a, b, c, d]),
            [0x0f, 0x80..=0x8f, a, b, c, d, ..] => (6, [a, b, c, d]),
            _ => continue,
        };
        let target = (start + length).wrapping_add_signed(i32::from_le_bytes(distance) as isize);
        if let Some(is_target) = targets.get_mut(target) {
            *is_target = true;
        }
    }
    targets
}

/// Returns whether a jump with an 8-bit displacement may lead into the bytes that a jump at `offset` would
/// replace.
fn has_short_jump_into(code: &[u8], offset: usize) -> bool {
    (offset.saturating_sub(128)..(offset + 132).min(code.len() - 1)).any(|start| {
        matches!(code[start], 0x70..=0x7f | 0xe0..=0xe3 | 0xeb) && {
            let target = (start + 2).wrapping_add_signed((code[start + 1] as i8).into());
            target > offset && target < offset + JUMP_LENGTH
        }
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    fn prologue_length(function: &[u8]) -> Option<usize> {
        let code = [function, &[0x90; 8]].concat();
        find_at(&code, [0].into_iter()).first().map(|prologue| prologue.length)
    }

    #[test]
    fn prologue_ends_at_instruction_boundary() {
        // push rbp; mov rbp, rsp; sub rsp, 16
        assert_eq!(prologue_length(&[0x55, 0x48, 0x89, 0xe5, 0x48, 0x83, 0xec, 0x10]), Some(8));
        // push rbx; mov rax, [rsp + 16]
        assert_eq!(prologue_length(&[0x53, 0x48, 0x8b, 0x44, 0x24, 0x10]), Some(6));
    }

    #[test]
    fn rejects_position_dependent_instructions() {
        // push rbx; mov rax, [rip]
        assert_eq!(prologue_length(&[0x53, 0x48, 0x8b, 0x05, 0, 0, 0, 0]), None);
        // push rbx; call
        assert_eq!(prologue_length(&[0x53, 0xe8, 0, 0, 0, 0]), None);
    }

    #[test]
    fn rejects_loop_that_starts_in_prologue() {
        // push rbx; 1: mov rdi, [rdi]; test rdi, rdi; jne 1b
        let body = [0x53, 0x48, 0x8b, 0x3f, 0x48, 0x85, 0xff];
        assert_eq!(prologue_length(&body), Some(7));
        assert_eq!(prologue_length(&[&body[..], &[0x75, 0xf8]].concat()), None);
        assert_eq!(prologue_length(&[&body[..], &[0x0f, 0x85, 0xf4, 0xff, 0xff, 0xff]].concat()), None);
    }
}
