//! Finds the places in x86-64 code at which a function call can be counted.
//!
//! These are the functions whose first instructions can safely be moved elsewhere, and the direct calls of all others, such as
//! small leaf functions and those in shared libraries.

use std::ops::Range;

use iced_x86::{Code, Decoder, DecoderOptions, FlowControl, Instruction, Mnemonic, Register};

use crate::linux::functions::Function;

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

/// A call of a function whose prologue is not patched.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) struct Call {
    /// The offset in the code just after the instruction.
    pub(crate) end: usize,
    /// The address of the function or, if the call is indirect, of a pointer to it.
    pub(crate) target: u64,
    pub(crate) is_indirect: bool,
}

/// A program's code, and its functions in ascending order.
pub(crate) struct Text<'a> {
    pub(crate) code: &'a [u8],
    pub(crate) address: u64,
    pub(crate) functions: &'a [Function],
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

impl Text<'_> {
    fn offset(&self, address: u64) -> Option<usize> {
        usize::try_from(address.checked_sub(self.address)?).ok().filter(|offset| *offset < self.code.len())
    }

    pub(crate) fn function_at(&self, address: u64) -> Option<Function> {
        let index = self.functions.binary_search_by_key(&address, |function| function.address).ok()?;
        Some(self.functions[index])
    }

    /// Returns the extent of each function that is not in Go's library.
    fn extents(&self) -> impl Iterator<Item = Range<usize>> {
        (0..self.functions.len()).filter(|index| !self.functions[*index].is_library).filter_map(|index| {
            let end = self.functions.get(index + 1).and_then(|next| self.offset(next.address));
            Some(self.offset(self.functions[index].address)?..end.unwrap_or(self.code.len()))
        })
    }

    fn decode(&self, extent: Range<usize>) -> impl Iterator<Item = Instruction> {
        let (address, code) = (self.address + extent.start as u64, self.code.get(extent).unwrap_or_default());
        Decoder::with_ip(64, code, address, DecoderOptions::NONE).into_iter()
    }

    /// Returns the movable prologues and the calls in the functions that are not in Go's library.
    pub(crate) fn find_sites(&self) -> (Vec<Prologue>, Vec<Call>) {
        let (mut calls, mut is_jumped_to) = (Vec::new(), vec![false; self.code.len() + JUMP_LENGTH]);
        for extent in self.extents() {
            // Data between functions may look like code, but is unlikely to look like a call of a function.
            for instruction in self.decode(extent) {
                if instruction.mnemonic() == Mnemonic::Call {
                    calls.extend(self.parse_call(&instruction));
                } else if let Some(target) = self.offset(instruction.near_branch_target()) {
                    is_jumped_to[target] = true;
                }
            }
        }
        let parse = |extent: Range<usize>| {
            let (offset, length) = (extent.start, self.movable_length(extent)?);
            (!is_jumped_to[offset + 1..offset + JUMP_LENGTH].contains(&true)).then_some(Prologue {
                offset,
                length,
                branch: None,
            })
        };
        (self.extents().filter_map(parse).collect(), calls)
    }

    fn parse_call(&self, call: &Instruction) -> Option<Call> {
        let (end, target) = ((call.next_ip() - self.address) as usize, call.near_branch_target());
        if call.len() == JUMP_LENGTH + 1 && call.is_ip_rel_memory_operand() {
            // The table of pointers follows the code. Data would give a random distance.
            let (target, tables) = (call.ip_rel_memory_address(), self.address + self.code.len() as u64);
            let is_in_table = target.is_multiple_of(8) && (tables..tables + (1 << 26)).contains(&target);
            return is_in_table.then_some(Call { end, target, is_indirect: true });
        }
        // An entry of the procedure linkage table jumps through a pointer, and may start with `endbr64`.
        let is_stub =
            matches!(self.code[self.offset(target)?..], [0xff, 0x25, ..] | [0xf3, 0x0f, 0x1e, 0xfa, ..]);
        let is_direct = call.code() == Code::Call_rel32_64 && call.len() == JUMP_LENGTH;
        (is_direct && (is_stub || self.function_at(target).is_some())).then_some(Call {
            end,
            target,
            is_indirect: false,
        })
    }

    /// Returns the length of the instructions that a jump would replace, if they can be moved.
    ///
    /// One of the instructions must extend the stack or be `endbr64`. That rules out the cold parts of functions,
    /// which have their own unwind entries but may keep data in the flags or below the stack pointer.
    fn movable_length(&self, function: Range<usize>) -> Option<usize> {
        let (mut length, mut has_frame_setup) = (0, false);
        for instruction in self.decode(function) {
            has_frame_setup |= match instruction.mnemonic() {
                _ if instruction.is_ip_rel_memory_operand()
                    || instruction.flow_control() != FlowControl::Next =>
                {
                    return None;
                }
                Mnemonic::Push | Mnemonic::Endbr64 => true,
                Mnemonic::Sub => instruction.op0_register() == Register::RSP,
                Mnemonic::Xor | Mnemonic::Test | Mnemonic::Mov | Mnemonic::Lea => false,
                _ => return None,
            };
            length += instruction.len();
            if length >= JUMP_LENGTH {
                return has_frame_setup.then_some(length);
            }
        }
        None
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Returns the sites in these functions, which are loaded at 0x1000.
    fn sites(bodies: &[&[u8]]) -> (Vec<Prologue>, Vec<Call>) {
        let start = |index: usize| 0x1000 + bodies[..index].concat().len() as u64;
        let functions: Vec<_> =
            (0..bodies.len()).map(|index| Function { address: start(index), is_library: false }).collect();
        Text { code: &bodies.concat(), address: 0x1000, functions: &functions }.find_sites()
    }

    fn prologue_length(function: &[u8]) -> Option<usize> {
        sites(&[function]).0.first().map(|prologue| prologue.length)
    }

    #[test]
    fn an_operand_is_not_mistaken_for_a_call() {
        // call next; ret
        assert_eq!(
            sites(&[&[0xe8, 1, 0, 0, 0, 0xc3], &[0xc3]]).1,
            [Call { end: 5, target: 0x1006, is_indirect: false }]
        );
        // mov dword [rbp - 24], 1; ret
        assert_eq!(sites(&[&[0xc7, 0x45, 0xe8, 1, 0, 0, 0, 0xc3], &[0xc3]]).1, []);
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
