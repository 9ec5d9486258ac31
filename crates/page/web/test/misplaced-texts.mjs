// Finds the labels of a drawing that cannot be read.

/** Returns the visible texts of a drawing that are cut off, or that overlap another. */
export const misplacedTexts = (svg) =>
  svg.evaluate((element) => {
    const frame = element.getBoundingClientRect();
    const texts = [...element.querySelectorAll("text")]
      .map((text) => [text, text.getBoundingClientRect()])
      .filter(([, box]) => box.width > 0);
    // A text's box includes some space above and below its letters.
    const overlap = (a, b) =>
      Math.min(a.right, b.right) > Math.max(a.left, b.left) &&
      Math.min(a.bottom, b.bottom) - Math.max(a.top, b.top) > a.height / 4;
    const isMisplaced = ([text, box]) =>
      box.left < frame.left ||
      box.right > frame.right ||
      box.bottom > frame.bottom ||
      texts.some(([other, otherBox]) => other !== text && overlap(box, otherBox));
    return texts.filter(isMisplaced).map(([text]) => text.textContent);
  });
